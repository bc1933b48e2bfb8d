# Adapts the links of a manual page to the layout of the installed manual.

# Read the whole page, because the text of a link can span lines.
:read
$!{
N
b read
}
# The examples and contrib/ are installed next to the pages.
s,\]\(\.\./(examples|contrib),](\1,g
# The rest of the source tree is not installed, so keep only the text.
s,\[([^][]*)\]\(\.\./[^)]*\),\1,g
