// A report's energy by period as a bar chart, drawn by Chart.js. Dragging across bars, or clicking one, selects their range.

import { el } from "./dom.js";
import { number } from "./format.js";
import { serverNow } from "./api.js";
import { clockOf, dateName, rangeName } from "./energy-dates.js";
import { amount, drawnName, nodeName, qualityName } from "./energy-figures.js";

/** The room that one label of the time axis needs, in pixels. */
const LABEL_WIDTH = 72;
/** Distances between the labels of an axis of hours, in minutes. */
const CLOCK_STEPS = [15, 30, 60, 120, 180, 360, 720, 1_440];
const METER_COLORS = [
    "#3b7dd8",
    "#e08a2e",
    "#8e6bc9",
    "#d65c7a",
    "#2aa7b8",
    "#b59b1f",
    "#5f9e3c",
    "#a86a4a",
    "#5b63c7",
    "#c455b5",
    "#3d8f80",
    "#c9563c",
];

export class EnergyBars {
    #box;
    #canvas = el("canvas", { role: "img" });
    #selection = el("div", { class: "selection", hidden: true });
    #chart;
    #report = null;
    #unit = "kWh";

    /** `onSelect(range)` is called for a selection; without it the chart is a picture. */
    constructor(Chart, box, onSelect = null) {
        this.#box = box;
        box.replaceChildren(this.#canvas, this.#selection);
        const [color, line] = [this.#color("--muted"), this.#color("--line")];
        const tooltip = {
            title: ([item]) => rangeName(this.#report.periods[item.dataIndex]),
            label: ({ dataset, dataIndex, raw }) => (
                `${dataset.label}: ${amount(raw === null ? null : raw * dataset.sign, this.#unit)}` +
                (raw === null || dataset.totals[dataIndex].complete ? "" : ` (${qualityName(dataset.totals[dataIndex])})`)
            ),
        };
        // The default legend would take the colour of the first bar, which is pale if that period is incomplete.
        const generateLabels = (chart) =>
            chart.data.datasets.map(({ label, legendColor }, datasetIndex) => (
                {
                    text: label,
                    fillStyle: legendColor,
                    fontColor: color,
                    lineWidth: 0,
                    datasetIndex,
                    hidden: !chart.isDatasetVisible(datasetIndex),
                }
            ));
        this.#chart = new Chart(this.#canvas, {
            type: "bar",
            data: { labels: [], datasets: [] },
            plugins: [{ id: "gaps", beforeDatasetsDraw: (chart) => this.#shadeGaps(chart) }],
            options: {
                animation: false,
                maintainAspectRatio: false,
                devicePixelRatio: Math.max(2, devicePixelRatio),
                interaction: { mode: "index", intersect: false },
                scales: {
                    x: {
                        stacked: true,
                        grid: { drawOnChartArea: false, offset: false, color: line, borderColor: line },
                        afterBuildTicks: (axis) => {
                            axis.ticks = this.#labelled(axis.chart.width).map((value) => ({ value }));
                        },
                        ticks: { color, maxRotation: 0, autoSkip: false },
                    },
                    y: {
                        stacked: true,
                        beginAtZero: true,
                        grid: { color: line, drawBorder: false },
                        title: { display: true, color },
                        ticks: { color, maxTicksLimit: 7, callback: (value) => number(value, 3) },
                    },
                },
                plugins: { legend: { align: "start", labels: { boxWidth: 12, generateLabels } }, tooltip: { callbacks: tooltip } },
            },
        });
        if (onSelect) this.#followPointer(onSelect);
    }

    /** Draws import, self-consumed energy and export of the first node, or with `byMeter` the net energy of the nodes directly under it. */
    show(report, byMeter = false) {
        this.#report = report;
        // Quarters of an hour are shown as power, in which the peak and the demand charge are stated.
        const factor = report.by === "15m" ? 4 : 1;
        this.#unit = factor === 1 ? "kWh" : "kW";
        const spacing = report.periods.length > 120 ? 1 : 0.8;
        const series = (label, totals, color, read, sign = 1) => ({
            label,
            totals,
            sign,
            barPercentage: spacing,
            categoryPercentage: 1,
            maxBarThickness: 120,
            data: totals.map((total) => (typeof read(total) === "number" ? read(total) * factor * sign : null)),
            backgroundColor: totals.map(({ complete }) => (complete ? color : `${color}73`)),
            legendColor: color,
        });
        const [node, ...others] = report.nodes;
        const net = ({ kwh, exported_kwh: exported }) => (kwh === null && exported === undefined ? null : (kwh ?? 0) - (exported ?? 0));
        const datasets = byMeter
            ? [
                ...others.filter(({ periods }) => periods).map((one, index) =>
                    series(nodeName(one), one.periods, METER_COLORS[index], net)
                ),
                node.rest && series("Unmetered rest", node.rest.periods, "#8b97a3", net),
            ]
            : [
                series(drawnName(node), node.periods, this.#color("--accent"), ({ kwh }) => kwh),
                report.selfConsumed && series("Self-consumed solar", report.selfConsumed, this.#color("--warn-mark"), ({ kwh }) => kwh),
                node.exported_kwh !== undefined &&
                series("Exported", node.periods, this.#color("--good"), (total) => total.exported_kwh, -1),
            ];
        const { data, options } = this.#chart;
        data.labels = report.periods.map(({ from }) => axisLabel(from, report.by));
        data.datasets = datasets.filter(Boolean);
        options.scales.y.title.text = factor === 1 ? `kWh per ${report.by}` : "kW, mean of 15 minutes";
        this.#chart.update("none");
        this.#canvas.ariaLabel = `${nodeName(node)}, ${rangeName(report)}: ${amount(node.kwh, "kWh")} in ${report.periods.length} bars.`;
    }

    close() {
        this.#chart.destroy();
        this.#box.replaceChildren();
    }

    #color(name) {
        return getComputedStyle(this.#box).getPropertyValue(name).trim();
    }

    /** The indexes of the periods that get a label: round hours where there is room for them, and otherwise every nth day. */
    #labelled(width) {
        const { periods, by } = this.#report ?? { periods: [] };
        const room = Math.max(2, Math.floor(width / LABEL_WIDTH) - 1);
        let indexes = [...periods.keys()];
        for (const step of by === "15m" || by === "hour" ? CLOCK_STEPS : []) {
            if (indexes.length <= room) break;
            indexes = [...periods.keys()].filter((index) => {
                const [hour, minute] = clockOf(periods[index].from).split(":").map(Number);
                return (hour * 60 + minute) % step === 0;
            });
        }
        const every = Math.ceil(indexes.length / room);
        return indexes.filter((_, place) => place % every === 0);
    }

    /** Shades the past periods of which nothing is known, so that they do not look like periods without consumption. */
    #shadeGaps({ ctx, chartArea: { left, top, width, height } }) {
        const periods = this.#report?.periods ?? [];
        const isGap = periods.map(({ to }, index) => {
            const { kwh, exported_kwh: exported } = this.#report.nodes[0].periods[index];
            return kwh === null && exported === undefined && Date.parse(to) <= serverNow();
        });
        const step = width / periods.length;
        ctx.save();
        ctx.textAlign = "center";
        for (let start = isGap.indexOf(true); start >= 0;) {
            const end = isGap.includes(false, start) ? isGap.indexOf(false, start) : isGap.length;
            ctx.fillStyle = this.#color("--quiet-soft");
            ctx.fillRect(left + start * step, top, (end - start) * step, height);
            ctx.fillStyle = this.#color("--muted");
            if ((end - start) * step > LABEL_WIDTH) ctx.fillText("no data", left + (start + end) / 2 * step, top + height / 2);
            start = isGap.indexOf(true, end);
        }
        ctx.restore();
    }

    #followPointer(onSelect) {
        let first = null;
        const indexAt = ({ offsetX }) => {
            const { left, width } = this.#chart.chartArea;
            const count = this.#report.periods.length;
            return Math.max(0, Math.min(count - 1, Math.floor((offsetX - left) / width * count)));
        };
        const span = (event) => [first, indexAt(event)].sort((a, b) => a - b);
        const end = () => {
            first = null;
            this.#selection.hidden = true;
        };
        this.#canvas.addEventListener("pointerdown", (event) => {
            if (!this.#report || event.button !== 0 || event.offsetY < this.#chart.chartArea.top) return;
            first = indexAt(event);
            this.#canvas.setPointerCapture(event.pointerId);
        });
        this.#canvas.addEventListener("pointermove", (event) => {
            if (first === null) return;
            const [low, high] = span(event);
            const { left, top, width, height } = this.#chart.chartArea;
            const step = width / this.#report.periods.length;
            this.#selection.style = `left: ${left + low * step}px; width: ${(high - low + 1) * step}px; top: ${top}px; height: ${height}px`;
            this.#selection.hidden = false;
        });
        this.#canvas.addEventListener("pointercancel", end);
        this.#canvas.addEventListener("pointerup", (event) => {
            if (first === null) return;
            const [low, high] = span(event);
            end();
            // A tap shows a bar's value, and a single quarter of an hour has nothing inside it.
            if (low === high && (event.pointerType === "touch" || this.#report.by === "15m")) return;
            onSelect({ from: this.#report.periods[low].from, to: this.#report.periods[high].to });
        });
    }
}

function axisLabel(from, by) {
    if (by === "year") return from.slice(0, 4);
    if (by === "month") return dateName(from, "shortMonth");
    return by === "day" || by === "week" || clockOf(from) === "00:00" ? dateName(from, "shortDate") : clockOf(from);
}
