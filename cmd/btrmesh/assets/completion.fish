# fish completion for btrmesh. The program itself supplies the candidates.
function __btrmesh_next
    set -l line (commandline -opc)
    string match -q -- '-*' (commandline -ct); and set -a line (commandline -ct)
    set -l found ($line --generate-bash-completion 2>/dev/null)
    if test -n "$found"
        printf '%s\n' $found
    else
        __fish_complete_path (commandline -ct)
    end
end
complete -c btrmesh -f -a '(__btrmesh_next)'
