// Shell completion scripts. Candidates come from `PROGRAM _compgen`. If it prints none, the shell offers file names.

export const completingShells = ['bash', 'zsh', 'fish'] as const;
export type CompletingShell = (typeof completingShells)[number];

/**
 * bash splits words at `=` and `:` (COMP_WORDBREAKS). The loop rejoins adjacent parts. The last lines strip from each
 * candidate the prefix that bash does not replace.
 */
function bash(id: string, programs: string, source: string): string {
  return `# Completion for bash.  source <(${source} bash)
_${id}() {
    local word tail=$COMP_LINE current='' before=() touches='' kept
    local -i index
    for (( index = 0; index <= COMP_CWORD; index++ )); do
        word=\${COMP_WORDS[index]}
        if [[ -n $touches && $tail == "$word"* && ( $word == [=:]* || $current == *[=:] ) ]]; then
            current+=$word
        else
            (( index > 1 )) && before+=("$current")
            current=$word
        fi
        tail=\${tail#*"$word"}
        touches=yes
        [[ $tail == [[:space:]]* ]] && touches=''
        tail=\${tail#"\${tail%%[![:space:]]*}"}
    done
    local IFS=$'\\n'
    COMPREPLY=($("\${COMP_WORDS[0]}" _compgen "\${before[@]}" -- "$current" 2>/dev/null))
    [[ $word == [=:] ]] && word=''
    kept=\${current%"$word"}
    COMPREPLY=("\${COMPREPLY[@]#"$kept"}")
}
complete -o default -F _${id} ${programs}
`;
}

function zsh(id: string, programs: string, source: string): string {
  return `#compdef ${programs}
# Completion for zsh.  source <(${source} zsh), after compinit; or as a file _${id} in $fpath
_${id}() {
    local line
    local -a words_found shown
    for line in "\${(@f)$("\${words[1]}" _compgen --describe "\${(@)words[2,CURRENT-1]}" -- "\${words[CURRENT]}" 2>/dev/null)}"; do
        [[ -z $line ]] && continue
        words_found+=("\${line%%$'\\t'*}")
        if [[ $line == *$'\\t'?* ]]; then
            shown+=("\${(r:24:)\${line%%$'\\t'*}} \${line#*$'\\t'}")
        else
            shown+=("$line")
        fi
    done
    if (( $#words_found )); then
        compadd -l -d shown -- "\${words_found[@]}"
    else
        [[ $PREFIX == --*=* ]] && compset -P '*='
        _files
    fi
}
if [[ $funcstack[1] == _${id} ]]; then
    _${id} "$@"
else
    compdef _${id} ${programs}
fi
`;
}

function fish(id: string, programs: string, source: string): string {
  return `# Completion for fish.  ${source} fish | source
function __${id}_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l found (command $words[1] _compgen --describe $words[2..-1] -- "$current" 2>/dev/null)
    if test (count $found) -gt 0
        printf '%s\\n' $found
    else
        set -l option (string match -r -- '^--[^=]+=' "$current")
        for path in (__fish_complete_path (string replace -r -- '^--[^=]+=' '' "$current"))
            printf '%s\\n' "$option$path"
        end
    end
end
for program in ${programs}
    complete -c $program -f -a '(__${id}_complete)'
end
`;
}

const scripts = { bash, zsh, fish } as const;

/** Completes all `programs`; `source` is the command that prints the script, up to the name of the shell. */
export function completionScript(
  shell: CompletingShell,
  programs: readonly [string, ...string[]] = ['vagga'],
  source = 'vagga _completion',
): string {
  // zsh loads the function from a file of the same name. For bash and fish, only names without a dash are portable.
  const id = shell === 'zsh' ? programs[0] : programs[0].replaceAll('-', '_');
  return scripts[shell](id, programs.join(' '), source);
}
