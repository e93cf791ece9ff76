// The dialog that writes a record.
import { call, columns, dialog, field, input, select, stringifyJson, textarea, toast } from "../ui.js";
import { topicCommand } from "./record-view.js";

/**
 * @param {string} topic @param {number} partitions
 * @param {() => void} onProduced
 */
export function produceRecord(topic, partitions, onProduced) {
  const key = input({ placeholder: "none" });
  const partition = select([["", "By the key"], ...Array.from({ length: partitions }, (_, index) => [index])]);
  const form = select([["text", "Text or JSON"], ["base64", "Binary, in base64"], ["null", "None (a tombstone)"]],
    { onchange: () => (value.disabled = form.value === "null") });
  const value = textarea({ rows: 8, autofocus: true, placeholder: '{"id": 1}' });
  const headers = textarea({ rows: 2, placeholder: "source=console" });
  const headerLines = () => headers.value.split("\n").filter((line) => line !== "");
  const record = () => ({
    key: key.value || null,
    ...(form.value === "base64" ? { value_base64: value.value.replace(/\s/g, "") } : { value: form.value === "null" ? null : value.value }),
    headers: headerLines().map((line) => ({ name: line.split("=", 1)[0], value: line.slice(line.indexOf("=") + 1) })),
  });
  dialog({
    title: "Produce a record",
    action: "Produce",
    wide: true,
    body: [
      columns(field("Key", key), field("Partition", partition), field("Type of the value", form)),
      field("Value", value),
      field("Headers", headers, "One NAME=VALUE on each line"),
    ],
    command: () => {
      const where = partition.value !== "" && ["--partition", partition.value];
      if (form.value !== "text") return topicCommand("produce", topic, [where, "--records"], stringifyJson(record()));
      const options = [where, key.value !== "" && `--key=${key.value}`, headerLines().map((line) => `--header=${line}`)];
      return topicCommand("produce", topic, options, value.value);
    },
    onSubmit: async () => {
      const wrong = headerLines().find((line) => line.indexOf("=") < 1);
      if (wrong) throw new Error(`the header "${wrong}" is not NAME=VALUE`);
      const rows = await call("produce", { topic, partition: partition.value || null, records: [record()] });
      const place = rows.find((row) => row.partitions)?.partitions[0];
      // A partitioner or a serializer may move or drop the record, so its place can be unknown.
      toast(place?.first_offset == null ? "The record was sent" : `Written to partition ${place.partition}, offset ${place.first_offset}`);
      onProduced();
    },
  });
}
