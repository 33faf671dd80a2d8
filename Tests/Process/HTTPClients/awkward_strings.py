"""A seeded generator of text that is easily damaged on its way through URLs, JSON, Unicode handling and storage."""

import random
import string
import unicodedata

# The first and last code points of each UTF-8 length, those around the surrogates, and the noncharacters.
BOUNDARIES = [0x7F, 0x80, 0x7FF, 0x800, 0xD7FF, 0xE000, 0xFDD0, 0xFFFD, 0xFFFE, 0xFFFF, 0x10000, 0x10FFFF]
# Controls, format characters, combining marks, separators and spaces: they are invisible or attach to their neighbour.
CATEGORIES = ["Cc", "Cf", "Mn", "Me", "Zs", "Zl", "Zp"]


def fragments(chance):
    """Lists of short texts, one for each kind of difficulty."""
    by_category = {category: [] for category in CATEGORIES}
    composed = []
    # Unicode 3.2 is the same in every version of Python, so a seed gives the same strings everywhere.
    unicode = unicodedata.ucd_3_2_0
    for character in map(chr, range(0x10000)):
        by_category.get(unicode.category(character), []).append(character)
        if unicode.decomposition(character):
            composed.append(character)
    return [
        list(string.punctuation),
        ["\0", "\t", "\n", "\r", "\r\n", " ", "..", "../", "//"],
        # Escapes that a second decoding would change.
        [form.format(ord(character)) for form in ("%{:02x}", "%25{:02X}", "\\u{:04x}", "&#{};") for character in '\0\n"%/'],
        ["%", "%f", "%ff", "\\ud800", "\\n", '\\"', "null", "true", "{}", "[]", "nan", "-inf", "-0", "1e999", "0x1f"],
        [str(sign * 2**bits + step) for bits in (0, 31, 32, 53, 63, 64) for sign in (1, -1) for step in (-1, 0)],
        [chr(point) for point in BOUNDARIES],
        [chr(chance.randrange(0x10000, 0x20000)) for _ in range(8)],
        chance.sample(composed, 16),
        *(chance.sample(found, min(8, len(found))) for found in by_category.values()),
    ]


def padded(text, size):
    """`text` behind enough letters to take `size` bytes."""
    return "x" * (size - len(text.encode())) + text


def awkward_strings(seed, bytes_max, mixtures=250):
    """Distinct non-empty strings: each fragment alone, random mixtures of them, and texts on both sides of `bytes_max`."""
    chance = random.Random(seed)
    kinds = fragments(chance)
    strings = {fragment for kind in kinds for fragment in kind}
    for number in range(mixtures):
        text = "".join(chance.choice(chance.choice(kinds)) for _ in range(chance.randint(2, 6)))
        # Swift compares strings by canonical equivalence, but these forms must be different keys.
        strings |= {text, *(unicodedata.ucd_3_2_0.normalize(form, text) for form in ("NFC", "NFD"))}
        if number % 25 == 0:
            strings |= {padded(text, bytes_max + excess) for excess in (0, 1)}
    return sorted(strings)
