// Everything that a page imports. README.md shows how the parts fit together.
export { ApiError, call, poll, refresh, session } from "./api.js";
export { download, h, loadStyle, patch } from "./dom.js";
export * as format from "./format.js";
export * from "./json.js";
export * from "./query.js";
export * from "./quote.js";
export { lacks, loadRights } from "./rights.js";
export { href, navigate } from "./routes.js";
export * from "./ui/chart.js";
export * from "./ui/controls.js";
export * from "./ui/dialog.js";
export * from "./ui/editor.js";
export * from "./ui/icon.js";
export * from "./ui/layout.js";
export * from "./ui/states.js";
export * from "./ui/table.js";

/** @typedef {import("./api.js").Row} Row */
/** @typedef {import("./dom.js").Child} Child */
/** @typedef {import("./routes.js").View} View */
