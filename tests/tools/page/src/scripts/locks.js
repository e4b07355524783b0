// Threads beside each other, each with the locks that it takes from top to bottom. Lines join equal locks: they cross.

const locksOf = (orders) => {
  const [WIDTH, GAP, LINE] = [300, 44, 50];
  const width = (WIDTH - GAP * (orders.length - 1)) / orders.length;
  const boxes = orders.flatMap(({ locks }, column) => locks.map((lock, row) => ({ ...lock, x: column * (width + GAP), y: 24 + row * LINE })));
  const names = [...new Set(boxes.map(({ name }) => name))].sort();
  const colour = ({ name }) => `var(--t${names.indexOf(name) % 6})`;
  const label = orders.map(({ thread, locks }) => `${thread} takes ${locks.map(({ name }) => name).join(", then ")}`).join("; ");
  const picture = svg("svg", { id: "locks", viewBox: `0 0 ${WIDTH} ${20 + 2 * LINE}`, role: "img", "aria-label": label });
  const text = (x, y, name, words) => svg("text", { x: x + width / 2, y, class: name }, fitting([words], Math.floor(width / 6.6)));
  for (const from of boxes) {
    const to = boxes.find((other) => other.name === from.name && other.x > from.x);
    if (to) picture.append(svg("path", { d: `M${from.x + width} ${from.y + 11}L${to.x} ${to.y + 11}`, stroke: colour(from) }));
  }
  picture.append(...orders.map(({ thread }, column) => text(column * (width + GAP), 14, "thread", thread)));
  for (const box of boxes) {
    const { x, y, name, place } = box;
    picture.append(svg("rect", { x, y, width, height: 22, rx: 4, fill: colour(box) }), text(x, y + 15, "lock", name), text(x, y + 37, "", place.split("/").at(-1)));
  }
  return picture;
};
