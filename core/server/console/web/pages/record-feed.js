// The records that the page lists: it loads pages, and follows the topic.
import { call } from "../ui.js";

/** @typedef {import("../ui.js").Row} Row */
/** @typedef {(number | bigint | null)[]} Cursor an offset for each partition */

const FOLLOWED_ITEMS_MAX = 200;
const ITEMS_MAX = 1000;
const RETRY_MS = 2000;

/** @param {string | undefined} text a message about `--where` */
const forFilterField = (text) => text?.replace("give each condition its own --where", "join conditions with `and`");

export class Feed {
  /**
   * Without `from`, it lists the newest records first and follows. With it, the oldest come first.
   * @param {{topic: string, partition: number | null, where: string[], from: string | null}} request
   * @param {AbortSignal} signal ends the feed
   * @param {{onChange: () => void, isReading: () => boolean}} page new records wait while the user is reading
   */
  constructor({ from, ...request }, signal, page) {
    this.request = request;
    this.from = from;
    this.signal = signal;
    this.page = page;
    /** @type {Row[]} Records, and rows {left_out}. Each partition's records are in order. */
    this.items = [];
    /** @type {Row[]} The same for those that wait. */
    this.waiting = [];
    /** @type {Cursor | null} Where the next page begins. */
    this.next = null;
    /** @type {Cursor | null} Where the tail goes on. */
    this.position = null;
    /** @type {number[]} */
    this.unavailable = [];
    /** @type {Cursor} Where open transactions began when the last page was loaded. */
    this.held = [];
    /** @type {string | undefined} Why the last page probably had no match. */
    this.cause = undefined;
    /** @type {any} */
    this.error = null;
    this.searched = 0;
    this.hasMore = false;
    this.isLoading = false;
    this.isFollowing = from === null;
    this.tail = new AbortController();
    signal.addEventListener("abort", () => this.tail.abort());
    document.addEventListener("visibilitychange", () => this.follow(this.isFollowing), { signal });
  }

  /** @param {any} error @param {() => unknown} retry is called if only the connection is lost */
  fail(error, retry) {
    this.error = error;
    if (error.isLost) setTimeout(() => this.signal.aborted || retry(), RETRY_MS);
    else this.isFollowing = false;
    if (error.isDenied) this.items = this.waiting = [];
  }

  /** The cursor of the next older page. The tail may have listed records of a partition that had no leader before. */
  before() {
    const oldest = new Map(this.items.map((item) => [item.partition, item.offset]));
    return this.next?.map((offset, partition) => offset ?? oldest.get(partition) ?? this.position?.[partition] ?? null);
  }

  /**
   * The items by time, which need not ascend with the offsets. A single chosen partition keeps its order, and no record
   * passes a row {left_out}.
   */
  get listed() {
    if (this.request.partition !== null) return this.items;
    const sign = this.from === null ? -1 : 1;
    let run = 0;
    return this.items.map((item) => ({ item, run: item.left_out ? (run += 2) - 1 : run }))
      .sort((a, b) => a.run - b.run || sign * (Number(a.item.timestamp) - Number(b.item.timestamp))).map(({ item }) => item);
  }

  /** Whether a partition has a leader again, and no page has read it yet. */
  get hasReturned() {
    return this.next?.some((offset, partition) =>
      offset === null && (this.request.partition ?? partition) === partition && !this.unavailable.includes(partition));
  }

  /** The reason why the broker refuses the filter, if it does. */
  get mistake() {
    return forFilterField(/^where: (.*)/.exec(this.error?.message ?? "")?.[1]);
  }

  /** The places at which open transactions begin, unless the tail has passed them. */
  get heldPlaces() {
    return this.held.flatMap((offset, partition) =>
      (offset === null || (this.position?.[partition] ?? 0) > offset ? [] : [`partition ${partition} at offset ${offset}`]));
  }

  /**
   * Appends the next page.
   * @returns {Promise<void>}
   */
  async load() {
    if (this.isLoading) return;
    const isBackward = this.from === null;
    this.isLoading = true;
    this.page.onChange();
    try {
      const start = isBackward ? { before: this.before() } : { from: this.next ?? this.from };
      const rows = await call("records", { ...this.request, ...start }, { signal: this.signal });
      const records = rows.filter((row) => "offset" in row);
      const end = rows.find((row) => row.older) ?? {};
      if (!isBackward && this.next?.some((offset, partition) => offset === null && end.newer[partition] !== null)) {
        // A partition has a leader again, and only a first page finds `from` in it.
        Object.assign(this, { items: [], next: null, searched: 0, isLoading: false });
        return await this.load();
      }
      // An older page begins with the records that the tail has left out there.
      if (this.items[this.items.length - 1]?.left_out) this.items.pop();
      this.items = [...this.items, ...(isBackward ? records.reverse() : records)].slice(-ITEMS_MAX);
      this.unavailable = rows.find((row) => row.unavailable)?.unavailable ?? [];
      this.position = this.position?.map((offset, partition) => offset ?? end.newer[partition]) ?? end.newer;
      this.next = isBackward ? end.older : end.newer;
      this.hasMore = (isBackward ? end.has_older : end.has_newer) || this.unavailable.length > 0;
      this.held = end.held ?? [];
      this.cause = forFilterField(end.cause);
      this.searched += end.searched;
      this.error = null;
    } catch (error) {
      if (this.signal.aborted) return;
      this.fail(error, () => this.load());
    }
    this.isLoading = false;
    this.follow(this.isFollowing);
  }

  /** Whether the list is full, and so may have lost its first records. */
  get isFull() {
    return this.items.length >= ITEMS_MAX;
  }

  /**
   * Starts or ends the tail. A hidden tab has none.
   * @param {boolean} isOn
   */
  follow(isOn) {
    this.isFollowing = isOn;
    this.tail.abort();
    if (isOn && this.position && !document.hidden && !this.signal.aborted) this.runTail((this.tail = new AbortController()).signal);
    this.page.onChange();
  }

  /** @param {AbortSignal} signal */
  async runTail(signal) {
    /** @type {Row[]} A round counts only with its position, so a pause repeats no record. */
    let round = [];
    /** @param {Row} row */
    const onRow = (row) => {
      const hadError = this.error !== null;
      this.error = null;
      if ("offset" in row || row.left_out) round.unshift(row);
      if (row.unavailable) this.unavailable = row.unavailable;
      if (row.newer) {
        this.waiting = [...round, ...this.waiting].slice(0, FOLLOWED_ITEMS_MAX + 1);
        this.position = row.newer;
        round = [];
      }
      if (this.waiting.length > 0 && !this.page.isReading()) this.showWaiting();
      else if (hadError || row.newer || row.unavailable) this.page.onChange();
    };
    try {
      await call("records", { ...this.request, from: this.position, follow: true }, { signal, onRow });
    } catch (error) {
      if (signal.aborted) return;
      this.fail(error, () => signal.aborted || this.follow(true));
      this.page.onChange();
    }
  }

  /** Lists the waiting records. The oldest ones leave the list, and belong to the next page again. */
  showWaiting() {
    const all = [...this.waiting, ...this.items];
    this.items = all.slice(0, FOLLOWED_ITEMS_MAX + (all[FOLLOWED_ITEMS_MAX]?.left_out ? 1 : 0));
    this.waiting = [];
    if (all.length > FOLLOWED_ITEMS_MAX) {
      const next = [...(this.position ?? [])];
      for (const item of this.items.filter((row) => "offset" in row)) next[item.partition] = item.offset;
      this.next = next;
      this.hasMore = true;
    }
    this.page.onChange();
  }
}
