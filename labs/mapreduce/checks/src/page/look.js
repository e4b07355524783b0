// @ts-check
// The CSS and the legend of the chart. The class `part` gives an element the same look in SVG and in HTML.

const WORKER_TINTS = 4;

const STYLE = `
.w0 { --tint: var(--t0); }
.w1 { --tint: var(--t3); }
.w2 { --tint: var(--t4); }
.w3 { --tint: var(--t5); }
.track, .file.given { --fill: var(--soft); }
.attempt { --fill: var(--tint); --text: var(--on); }
.asleep { --fill: var(--card); --edge: var(--tint); --text: var(--tint); --dashes: dashed; stroke-dasharray: 4 3; }
.file.missing { --edge: color-mix(in srgb, var(--muted) 45%, transparent); --dashes: dotted; stroke-dasharray: 1 3; }
.file.empty { --edge: var(--ink); }
.file.half-written { --fill: #f2b84b; --text: #1c2127; }
.file.written { --fill: color-mix(in srgb, var(--green) 35%, var(--card)); }
.file.emptied { --fill: var(--red); --text: var(--on); }
rect.part { fill: var(--fill, transparent); stroke: var(--edge, none); }
i.part { border: 1px var(--dashes, solid) var(--edge, transparent); background: var(--fill); color: var(--text); }
i:is(.part, .killed) { font-style: normal; }
path.done { stroke: var(--ink); stroke-width: 2; }
#picture text.worker { fill: var(--text); stroke: none; font-size: 10.5px; text-anchor: middle; }
#picture text.killed { fill: var(--red); stroke: none; font-size: 17px; text-anchor: middle; }
#legend .part { display: inline-block; min-width: 10px; height: 17px; margin-right: 4px; vertical-align: top; }
#legend .killed { margin-right: 4px; color: var(--red); }
#legend span:has(.sentence) { white-space: normal; }
.no-raft #states:has(.chart) { min-height: 140px; }
#states > .chart { font-size: 10.5px; line-height: 15px; }
.slots-of-tasks { position: relative; height: 17px; text-align: center; }
.slots-of-tasks > * { position: absolute; height: 17px; }
.file-count { margin: 4px 0 2px; color: var(--muted); }
/* Three whole rows are in view. */
.files { display: flex; flex-wrap: wrap; gap: 2px; max-height: 55px; overflow: auto; scrollbar-width: thin; scroll-snap-type: y mandatory; }
.files i { height: 17px; padding: 0 1px; scroll-snap-align: start; }
`;

const LEGEND = [
  [{ look: "sentence", words: "An attempt is one worker's execution of a task, including its file writes." }],
  [
    { look: "part attempt w0", sign: "W0", words: "attempt" },
    { look: "part asleep w0", sign: "W0", words: "paused" },
    { look: "killed", sign: "\u2716", words: "killed" },
  ],
  [{ look: "sentence", words: "The thin strip beside reduce N is the file out-N." }],
  [
    { look: "part file missing", words: "missing" },
    { look: "part file empty", words: "empty" },
    { look: "part file half-written", words: "half written" },
    { look: "part file written", words: "written" },
    { look: "part file emptied", words: "emptied" },
  ],
  [{ look: "bar down", words: "the node was killed or has exited" }],
];
