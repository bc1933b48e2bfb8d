"""Draws bar charts as SVG that follows the reader's light or dark color
scheme."""

import math
from typing import Dict, NamedTuple, Sequence

import page

WIDTH = 900
BAR_COLORS = {'Corral': '#3388d0', 'ZooKeeper': '#d55e00', 'etcd': '#009e73'}
BAR_PITCH, BAR_LENGTH = 26, 270
STYLE = '''
svg { --ink: #222; background: #fff }
@media (prefers-color-scheme: dark) {
  svg { --ink: #ddd; background: #0d1117 }
}
text { font: 13px sans-serif; fill: var(--ink) }
.title { font-weight: bold }
'''


class Bars(NamedTuple):
    title: str
    values: Dict[str, float]


def svg(height: int, body: str) -> str:
    return ('<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d">\n'
            '<style>%s</style>\n%s</svg>\n' % (WIDTH, height, STYLE, body))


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
