// @ts-check
// Searches the text of all source files.

/** @typedef {{ file: SourceFile, line: number, from: number, to: number }} Match */

/**
 * @param {Code} code
 * @param {(match?: Match) => void} show
 */
const codeSearchOf = (code, show) => {
  const field = /** @type {HTMLInputElement} */ (elementOf("code-search"));
  /** @type {Match[]} */
  let matches = [];
  /** @type {{ match?: Match }} */
  const search = {};

  /** @type {(position: number) => void} */
  const moveTo = (position) => {
    search.match = matches.at(position % matches.length);
    const count = search.match ? `${matches.indexOf(search.match) + 1} of ${matches.length}` : "no match";
    elementOf("code-matches").textContent = field.value ? count : "";
    show(search.match);
  };

  field.addEventListener("input", () => {
    const pattern = new RegExp(field.value.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"), "gi");
    matches = (field.value ? code.files : []).flatMap((file) => file.lines.flatMap((text, index) => (
      [...text.matchAll(pattern)].map((found) => ({ file, line: index + 1, from: found.index, to: found.index + found[0].length }))
    )));
    moveTo(0);
  });
  field.addEventListener("keydown", ({ key, shiftKey }) => {
    if (key === "Enter" && search.match) moveTo(matches.indexOf(search.match) + (shiftKey ? -1 : 1));
  });
  return search;
};
