// @ts-check
// The CSS and the legend of the chart.

const TINTS = 6;

const STYLE = `
${Array.from({ length: TINTS }, (_, tint) => `.p${tint} { --tint: var(--t${tint}); --on-tint: var(--on); }`).join("")}
.promised { --fill: var(--tint); }
.accepted { --fill: color-mix(in srgb, var(--tint) 32%, var(--ground)); }
.promise { --fill: var(--card); --edge: var(--tint); --text: var(--tint); }
.accept, .choose { --fill: var(--tint); --text: var(--on-tint); }
.choose { --edge: var(--ink); stroke-width: 2.5; }
.refuse { --fill: var(--red-ground); --text: var(--red); text-decoration: line-through; }
rect:is(.promised, .accepted, .ballot) { fill: var(--fill); stroke: var(--edge, none); }
path.choice { stroke: var(--ink); }
#picture path.choice { stroke-width: 2.5; }
#picture text.ballot { fill: var(--text); stroke: none; font-size: 10.5px; text-anchor: middle; }
.panel span, .sample { border: 1px solid var(--edge, transparent); background: var(--fill); color: var(--text); }
.sample { margin-right: 4px; padding: 0 2px; font-size: 10.5px; font-style: normal; }
.sample.accepted { padding: 0 9px; }
.sample.choose { border-width: 2.5px; }
#legend span:has(.sentence) { white-space: normal; }
/* Acceptors do not talk to each other. */
#stage .wire { display: none; }
.no-raft #states:has(.chart) { min-height: 160px; }
/* The names of the rows cover the rest of the gutter. */
#states > .time { align-self: start; }
#states > .chart { position: relative; display: flex; gap: 8px; padding-top: 22px; overflow: visible; font-size: 10.5px; }
.origin { position: absolute; top: 5px; color: var(--muted); }
.row-names { position: absolute; top: 40px; left: -62px; width: 62px; padding: 20px 0 0 8px; background: var(--card); translate: var(--scrolled, 0px); }
.row-names { color: var(--muted); line-height: 19px; white-space: pre; }
.panel { display: grid; grid-auto-rows: 19px; line-height: 15px; text-align: center; }
.panel span { margin: 1px; overflow: hidden; border-radius: 3px; text-overflow: ellipsis; }
.panel :is(.key, .choice) { grid-column: 1 / -1; background: var(--soft); }
.panel .current { font-weight: 700; }
`;

const LEGEND = [
  [{ look: "sentence", words: "Ballot 3.0 is C0's round 3. Ballots are colored by proposer." }],
  [
    { look: "sample promise p0", sign: "3.0", words: "promises" },
    { look: "sample accept p0", sign: "3.0", words: "accepts" },
    { look: "sample refuse", sign: "3.0", words: "refuses" },
    { look: "sample choose p0", sign: "3.0", words: "chosen: a majority has accepted" },
  ],
  [
    { look: "sample promised p0", words: "highest ballot promised or accepted" },
    { look: "sample accepted p0", words: "highest ballot accepted" },
  ],
  [{ look: "sentence", words: "The chart shows each acceptor's replies, not its internal state." }],
];
