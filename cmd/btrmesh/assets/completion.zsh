#compdef btrmesh
# zsh completion for btrmesh. The program itself supplies the candidates.
local -a line found
line=(${words[1,CURRENT-1]})
[[ ${words[CURRENT]} == -* ]] && line+=(${words[CURRENT]})
found=(${(f)"$($line --generate-bash-completion 2>/dev/null)"})
if (( $#found )); then compadd -a found; else _files; fi
