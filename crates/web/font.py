"""Makes the fonts of the page from DejaVu Sans Mono. Needs fonttools and brotli.

    python3 crates/web/font.py /usr/share/fonts/truetype/dejavu

The result has only the characters that the page is likely to show. It adds Braille patterns whose dots are evenly
spaced across cells, and lengthens the lines of boxes, which a rounded row height would otherwise separate.
"""

import sys
from pathlib import Path

from fontTools import subset
from fontTools.pens.ttGlyphPen import TTGlyphPen
from fontTools.ttLib import TTFont

NAME = "Epaxos Mono"
LINES = range(0x2500, 0x25A0)
LETTERS = [*range(0x20, 0x180), *range(0x370, 0x460)]
SIGNS = [*range(0x2010, 0x2027), *range(0x2190, 0x2200), *range(0x25A0, 0x2600), *map(ord, "≠≤≥€✓✗\ufffd")]

# The edges of a cell, and how far a line reaches beyond them, in units of the font.
WIDTH, TOP, BOTTOM, BEYOND = 1233, 1901, -483, 200

# The column and the row of each bit of a Braille pattern, and the radius of a dot.
DOTS = [(0, 0), (0, 1), (0, 2), (1, 0), (1, 1), (1, 2), (0, 3), (1, 3)]
RADIUS = 200


def add_braille(font: TTFont) -> None:
    for bits in range(256):
        pen = TTGlyphPen(None)
        for column, row in (place for bit, place in enumerate(DOTS) if bits >> bit & 1):
            x, y = WIDTH * (2 * column + 1) // 4, TOP - (TOP - BOTTOM) * (2 * row + 1) // 8
            corners = [(-1, -1), (-1, 1), (1, 1), (1, -1)]
            pen.qCurveTo(*[(x + RADIUS * dx, y + RADIUS * dy) for dx, dy in corners], None)
            pen.closePath()
        name, glyph = f"braille{bits}", pen.glyph()
        font["glyf"][name] = glyph
        glyph.recalcBounds(font["glyf"])
        font["hmtx"][name] = (WIDTH, glyph.xMin)
        for table in font["cmap"].tables:
            table.cmap[0x2800 + bits] = name
    font.setGlyphOrder(font["glyf"].glyphOrder)


def lengthen_lines(font: TTFont) -> None:
    for code in LINES:
        glyph = font["glyf"][font.getBestCmap()[code]]
        for index, (x, y) in enumerate(glyph.coordinates if glyph.numberOfContours > 0 else []):
            glyph.coordinates[index] = (x, y + BEYOND * ((y >= TOP) - (y <= BOTTOM)))


def make(source: Path, target: Path) -> None:
    font = TTFont(source, recalcTimestamp=False)
    subsetter = subset.Subsetter(subset.Options(hinting=False, layout_features=[], name_IDs=[0, 1, 2]))
    subsetter.populate(unicodes=[*LETTERS, *SIGNS, *LINES])
    subsetter.subset(font)
    add_braille(font)
    lengthen_lines(font)
    # The licence asks for another name.
    for record in font["name"].names:
        if record.nameID == 1:
            record.string = NAME
    font.flavor = "woff2"
    font.save(target)


if __name__ == "__main__":
    fonts, page = Path(sys.argv[1]), Path(__file__).parent / "page"
    make(fonts / "DejaVuSansMono.ttf", page / "mono.woff2")
    make(fonts / "DejaVuSansMono-Bold.ttf", page / "mono-bold.woff2")
