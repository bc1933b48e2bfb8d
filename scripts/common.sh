# shellcheck shell=sh disable=SC2154
# Functions shared by quickstart and runtests, which install missing packages
# and build out of tree. Set $root to the source tree before sourcing this file.

say() {
    printf '%s\n' "$*"
}

die() {
    printf '%s: %s\n' "${0##*/}" "$*" >&2
    exit 1
}

# available KIND NAME: succeeds if a requirement of scripts/requirements is met.
available() {
    case $1 in
        program) command -v "$2" ;;
        module) pkg-config --exists "$2" ;;
        header)
            # shellcheck disable=SC2086 # several words
            printf '#include <%s>\n' "$2" | ${CC:-cc} ${CPPFLAGS-} -E -
            ;;
    esac >/dev/null 2>&1
}

# Exits if a build requirement is missing, and names the packages to install.
check_requirements() {
    missing='' for_dnf='' for_apk=''
    while read -r kind name dnf apk; do
        case $kind in '#'* | '') continue ;; esac
        if ! available "$kind" "$name"; then
            missing="$missing $name"
            for_dnf="$for_dnf $dnf"
            for_apk="$for_apk $apk"
        fi
    done <"$root/scripts/requirements"
    [ -z "$missing" ] || die "cannot build Corral without:$missing
On Fedora, or on RHEL with the EPEL and CRB repositories enabled, run:
    sudo dnf install$for_dnf
On Alpine, run:
    sudo apk add$for_apk"
}

# need PURPOSE...: installs the packages of scripts/packages that are missing.
# On a system that dpkg does not manage, it only checks the build requirements.
need() {
    if ! dpkg-query -W dpkg >/dev/null 2>&1; then
        check_requirements
        [ "$*" = build ] ||
            say 'cannot install packages without dpkg; install the equivalents of those in scripts/packages'
        return 0
    fi
    wanted=
    for purpose in "$@"; do
        wanted="$wanted $(sed -n "s/^$purpose: //p" "$root/scripts/packages" |
            tr '\n' ' ')"
    done
    missing=
    for package in $wanted; do
        dpkg-query -W -f '${Status}\n' "$package" 2>/dev/null |
            grep -q '^install ok installed' || missing="$missing $package"
    done
    [ -n "$missing" ] || return 0
    command -v apt-get >/dev/null 2>&1 ||
        die "cannot install missing Debian packages without apt-get:$missing"
    say "installing missing packages:$missing"
    as_root=
    if [ "$(id -u)" != 0 ]; then
        command -v sudo >/dev/null 2>&1 ||
            die "cannot install packages without sudo; run as root, or install them manually:$missing"
        as_root=sudo
    fi
    log=$(mktemp)
    # shellcheck disable=SC2086 # word splitting is intended
    $as_root "$root/scripts/apt_install.sh" $missing >"$log" 2>&1 || {
        cat "$log" >&2
        die "cannot install packages:$missing"
    }
    rm -f "$log"
}

# Generates the configure script if it does not exist.
prepared() {
    [ -x "$root/configure" ] && [ -f "$root/Makefile.in" ] ||
        (cd "$root" && autoreconf -fi >build-autoreconf.log 2>&1) || {
        cat "$root/build-autoreconf.log" >&2
        die "autoreconf failed"
    }
}

# configured DIR [configure arguments]: configures a build directory if needed.
# Selects /bin/sh, which starts faster than configure's default of bash.
configured() {
    dir=$1
    shift
    prepared
    mkdir -p "$dir"
    source=$root
    [ ! -f "$root/config.status" ] || copied_source
    if [ -f "$dir/Makefile" ] && ! reads_source; then
        eval "set -- $("$dir/config.status" --config)"
        find "$dir" -name '*.o' -delete -o -name '*.lo' -delete
        rm "$dir/Makefile"
    fi
    [ -f "$dir/Makefile" ] ||
        (cd "$dir" && dependency_files && CONFIG_SHELL=/bin/sh \
            /bin/sh "$source/configure" -q "$@" >configure.log 2>&1) || {
        tail -n 30 "$dir/configure.log" >&2
        die "configure failed (see $dir/configure.log)"
    }
}

# Copies the distributed source files into the build directory. This is needed
# if the source tree has an in-tree build, whose outputs make would otherwise
# reuse. The source tree is left unchanged.
copied_source() {
    source=$dir/source
    make -C "$root" distdir distdir="$source" >"$dir/source.log" 2>&1 || {
        tail -n 30 "$dir/source.log" >&2
        die "cannot copy the source tree, which contains an in-tree build" \
            "(run 'make distclean' in $root)"
    }
}

# Succeeds if the build directory was configured for $source.
reads_source() {
    from=$(sed -n 's/^srcdir = //p' "$dir/Makefile")
    [ "$(cd "$dir" && cd "$from" && pwd -P)" = "$(cd "$source" && pwd -P)" ]
}

# Creates the placeholder dependency file that the Makefile includes for each
# object. This is faster than configure, which starts several processes per
# file.
dependency_files() {
    # shellcheck disable=SC2016 # make's variable
    sed -n 's/^@AMDEP_TRUE@.*@am__quote@\(.*\)\$(DEPDIR)\(.*\)@am__quote@.*/\1.deps\2/p' \
        "$root/Makefile.in" >dependency-files
    sed 's,/[^/]*$,,' dependency-files | sort -u | xargs -r mkdir -p
    awk '{ print "# dummy" >$0; close($0) }' dependency-files
}

# Configures ccache to ignore the build directory, so that distcheck can reuse
# the objects of the first build. The depend mode avoids a second run of the
# preprocessor on every cache miss.
cached_gcc() {
    export CCACHE_DIR="$root/build-tests/ccache" CCACHE_BASEDIR="$root" \
        CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1
}

# built DIR TARGETS...: runs make for one argument after the other, and prints
# its output only if it fails. An argument can name several targets.
built() {
    dir=$1
    shift
    for targets in "$@"; do
        # shellcheck disable=SC2086 # several words
        make -C "$dir" -j"$(nproc)" $targets >"$dir/make.log" 2>&1 || {
            tail -n 60 "$dir/make.log" >&2
            die "the build failed (see $dir/make.log)"
        }
    done
}

# built_visibly DIR TARGETS...: runs make and shows its progress.
built_visibly() {
    dir=$1
    shift
    rm -f "$dir/make.failed"
    # Count the build steps with a dry run.
    steps=$(make -C "$dir" -n "$@" 2>/dev/null | grep -c '^echo "  [A-Z]')
    {
        make -C "$dir" -j"$(nproc)" "$@" 2>&1 || : >"$dir/make.failed"
    } | tee "$dir/make.log" | told_steps "$steps"
    [ ! -e "$dir/make.failed" ] || {
        tail -n 60 "$dir/make.log" >&2
        die "the build failed (see $dir/make.log)"
    }
}

# Reads make's output and reports progress. On a terminal it updates a single
# line, and otherwise it prints a line for every 10 percent.
told_steps() { # STEPS
    done=0
    tenth=0
    while read -r kind file; do
        case $kind in
            CC) what=compiling ;;
            CCLD | AR) what=linking ;;
            GEN) what=generating ;;
            *) continue ;;
        esac
        # Strip the library prefix from object names such as x/libx_la-file.lo.
        name=${file##*/}
        name=${name##*-}
        file=${file%"${file##*/}"}${name%.*o}
        done=$((done + 1))
        percent=$((done * 100 / ($1 > done ? $1 : done)))
        if [ -t 1 ]; then
            printf '\r\033[K%3d %%  %s %s' $percent "$what" \
                "$file"
        elif [ $((percent / 10)) -gt $tenth ]; then
            tenth=$((percent / 10))
            say "$percent %  $what $file"
        fi
    done
    [ ! -t 1 ] || [ $done = 0 ] || printf '\r\033[K'
}
