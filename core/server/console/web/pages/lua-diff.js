// Finds the words or lines that differ between two texts.

/** @typedef {{text: string, differs: boolean}} Piece */

/** Beyond this many pairs of words, the whole middle of the texts counts as different. */
const PAIRS_MAX = 250_000;

/** @param {string} text */
const wordsOf = (text) => text.match(/[\p{L}\p{N}_]+|[^]/gu) ?? [];

/**
 * Marks the words of a longest common subsequence, between the equal start and the equal end.
 * @param {string[]} a @param {string[]} b @param {Piece[]} left @param {Piece[]} right
 */
function markCommon(a, b, left, right) {
  const width = b.length + 1;
  const lengths = new Uint16Array((a.length + 1) * width);
  for (let i = a.length - 1; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      const at = i * width + j;
      lengths[at] = a[i] === b[j] ? lengths[at + width + 1] + 1 : Math.max(lengths[at + width], lengths[at + 1]);
    }
  }
  for (let i = 0, j = 0; i < a.length && j < b.length;) {
    if (a[i] === b[j]) left[i++].differs = right[j++].differs = false;
    else if (lengths[(i + 1) * width + j] >= lengths[i * width + j + 1]) i++;
    else j++;
  }
}

/** @param {Piece[]} pieces */
function joinNeighbours(pieces) {
  /** @type {Piece[]} */
  const joined = [];
  for (const piece of pieces) {
    const last = joined[joined.length - 1];
    if (last?.differs === piece.differs) last.text += piece.text;
    else joined.push(piece);
  }
  return joined;
}

/**
 * Returns a piece for each word or line of both lists.
 * @param {string[]} a @param {string[]} b @param {number} [pairsMax]
 */
export function compare(a, b, pairsMax = PAIRS_MAX) {
  const shorter = Math.min(a.length, b.length);
  let start = 0;
  let end = 0;
  while (start < shorter && a[start] === b[start]) start++;
  while (start + end < shorter && a[a.length - 1 - end] === b[b.length - 1 - end]) end++;
  /** @template T @param {T[]} list */
  const middle = (list) => list.slice(start, list.length - end);
  const [left, right] = [a, b].map((words) =>
    words.map((text, index) => ({ text, differs: index >= start && index < words.length - end })));
  if (middle(a).length * middle(b).length <= pairsMax) markCommon(middle(a), middle(b), middle(left), middle(right));
  return [left, right];
}

/**
 * Returns the pieces of both texts.
 * @param {string} before @param {string} after
 */
export const difference = (before, after) => compare(wordsOf(before), wordsOf(after)).map(joinNeighbours);
