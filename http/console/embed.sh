#!/bin/sh
# Prints the console's files as C arrays, both uncompressed and compressed.
# Usage: embed.sh SOURCE_DIR FILE... >console_files.c
set -e
source_dir=$1
shift
# Check for the tools first, because a pipeline hides the failure of a command.
for tool in cksum gzip od sed tr; do
    if ! command -v $tool >/dev/null; then
        echo "cannot embed the console: install $tool" >&2
        exit 1
    fi
done
# Prints standard input as a C array.
bytes() { # NAME
    echo "static const unsigned char $1[] = {"
    od -An -v -tx1 | sed 's/ \(..\)/0x\1,/g'
    echo '};'
}
type_of() {
    case $1 in
        *.html) echo 'text/html; charset=utf-8' ;;
        *.js) echo 'text/javascript; charset=utf-8' ;;
        *.css) echo 'text/css; charset=utf-8' ;;
        *.svg) echo image/svg+xml ;;
        *.png) echo image/png ;;
        *) echo "$1: files of this kind have no type here" >&2 && exit 1 ;;
    esac
}

echo '/* Made by http/console/embed.sh. */'
echo '#include "http/console.h"'
rows=
for file in "$@"; do
    name=$(echo "${file##*/}" | tr -c 'a-zA-Z0-9\n' _)
    type=$(type_of "$file")
    bytes "plain_$name" <"$source_dir/$file"
    gzip -9nc <"$source_dir/$file" | bytes "gzip_$name"
    sum=$(cksum <"$source_dir/$file" | tr ' ' -)
    rows="$rows
    {\"/${file##*/}\", \"$type\", \"\\\"$sum\\\"\",
     {plain_$name, sizeof(plain_$name)}, {gzip_$name, sizeof(gzip_$name)}},"
done
echo "const struct console_file console_files[] = {$rows
    {0}};"
