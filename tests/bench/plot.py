"""Draws bar charts, and figures against the number of znodes on log-log axes.
The SVG follows the reader's light or dark color scheme."""

import math
from typing import Dict, List, NamedTuple, Sequence, Tuple

import page

Points = List[Tuple[float, float]]

WIDTH, HEIGHT = 900, 420
TOP, BOTTOM = 50, 360
COLORS = ('#3388d0', '#009e73', '#d55e00', '#a35fd0')
BAR_COLORS = {'Corral': COLORS[0], 'ZooKeeper': COLORS[2], 'etcd': COLORS[1],
              'Floor': '#8b949e'}
BAR_PITCH, BAR_LENGTH = 26, 270
RAISED = str.maketrans('0123456789', '⁰¹²³⁴⁵⁶⁷⁸⁹')
STYLE = '''
svg { --ink: #222; --faint: #ddd; background: #fff }
@media (prefers-color-scheme: dark) {
  svg { --ink: #ddd; --faint: #3a3f45; background: #0d1117 }
}
text { font: 13px sans-serif; fill: var(--ink) }
.title { font-weight: bold }
.grid { stroke: var(--faint) }
.line { fill: none; stroke-width: 2.5 }
'''


class Panel(NamedTuple):
    title: str
    left: int
    right: int
    units: Dict[int, str]  # The axis label of each power of ten.
    lines: Dict[str, Points]


class Bars(NamedTuple):
    title: str
    values: Dict[str, float]


def span(values: Sequence[float]) -> Tuple[int, int]:
    """Returns the exponents of the powers of ten that enclose the values."""
    return (math.floor(math.log10(min(values))),
            math.ceil(math.log10(max(values))))


def apart(wanted: Dict[str, float]) -> Dict[str, float]:
    """Moves labels down until they do not overlap."""
    placed: Dict[str, float] = {}
    last = -math.inf
    for name in sorted(wanted, key=lambda name: wanted[name]):
        last = placed[name] = max(wanted[name], last + 16)
    return placed


def draw(panel: Panel) -> str:
    points = [point for line in panel.lines.values() for point in line]
    first, last = span([x for x, _ in points])
    low, high = span([y for _, y in points])

    def across(x: float) -> float:
        return panel.left + (math.log10(x) - first) / (last - first) * (
            panel.right - panel.left)

    def down(y: float) -> float:
        return BOTTOM - (math.log10(y) - low) / (high - low) * (BOTTOM - TOP)

    out = '<text class="title" x="%d" y="%d">%s</text>\n' % (
        panel.left, TOP - 20, panel.title)
    for power in range(low, high + 1):
        y = down(10 ** power)
        out += ('<path class="grid" d="M%d %.1fH%d"/>'
                '<text x="%d" y="%.1f" text-anchor="end">%s</text>\n' % (
                    panel.left, y, panel.right, panel.left - 8, y + 4,
                    panel.units[power]))
    for power in range(first, last + 1):
        x = across(10 ** power)
        out += ('<path class="grid" d="M%.1f %dV%d"/>'
                '<text x="%.1f" y="%d" text-anchor="middle">%s</text>\n' % (
                    x, TOP, BOTTOM, x, BOTTOM + 20,
                    '10' + str(power).translate(RAISED)))
    labels = apart({name: down(line[-1][1])
                    for name, line in panel.lines.items()})
    for color, (name, line) in zip(COLORS, panel.lines.items()):
        path = ' '.join('%.1f,%.1f' % (across(x), down(y)) for x, y in line)
        out += '<polyline class="line" stroke="%s" points="%s"/>\n' % (
            color, path)
        for x, y in line:
            out += '<circle cx="%.1f" cy="%.1f" r="3.5" fill="%s"/>\n' % (
                across(x), down(y), color)
        out += '<text x="%d" y="%.1f" style="fill:%s">%s</text>\n' % (
            panel.right + 8, labels[name] + 4, color, name)
    return out


def svg(height: int, body: str) -> str:
    return ('<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d">\n'
            '<style>%s</style>\n%s</svg>\n' % (WIDTH, height, STYLE, body))


def log_log(panels: Sequence[Panel]) -> str:
    return svg(HEIGHT, ''.join(map(draw, panels)) + (
        '<text x="%d" y="%d" text-anchor="middle">znodes of 100 bytes</text>\n'
        % (WIDTH / 2, HEIGHT - 12)))


def draw_bars(bars: Bars, left: int, top: int) -> str:
    out = '<text class="title" x="%d" y="%d">%s</text>\n' % (
        left, top, bars.title)
    for index, (name, value) in enumerate(bars.values.items()):
        y = top + 12 + index * BAR_PITCH
        length = max(value / max(bars.values.values()) * BAR_LENGTH, 1)
        out += ('<text x="%d" y="%d">%s</text>'
                '<rect x="%d" y="%d" width="%.1f" height="18" fill="%s"/>'
                '<text x="%.1f" y="%d">%s</text>\n' % (
                    left, y + 14, name, left + 80, y, length, BAR_COLORS[name],
                    left + 86 + length, y + 14, page.number(value)))
    return out


def bar_charts(charts: Sequence[Bars]) -> str:
    """Arranges the charts in two columns. Each chart has a linear scale that
    starts at zero."""
    height = 48 + BAR_PITCH * max(len(bars.values) for bars in charts)
    return svg(height * math.ceil(len(charts) / 2), ''.join(
        draw_bars(bars, 12 + index % 2 * WIDTH // 2, 26 + index // 2 * height)
        for index, bars in enumerate(charts)))
