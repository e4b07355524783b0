// @ts-check
// Labels each table cell with the heading of its column, which `narrow_tables.css` displays on a narrow screen.
"use strict";

for (const cell of document.querySelectorAll("td")) {
  const heading = cell.closest("table")?.rows[0].cells[cell.cellIndex]?.textContent;
  if (heading) cell.dataset.heading = heading;
}
