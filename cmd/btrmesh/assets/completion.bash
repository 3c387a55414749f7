# bash completion for btrmesh. The program itself supplies the candidates.
_btrmesh() {
  # Parse the whole line, because bash splits words at the "@" in replica names.
  local typed=${COMP_LINE:0:COMP_POINT} line
  local word=${typed##*[[:space:]]}
  read -ra line <<<"${typed%"$word"}"
  [[ $word == -* ]] && line+=("$word")
  mapfile -t COMPREPLY < <(compgen -W "$("${line[@]}" --generate-bash-completion 2>/dev/null)" -- "$word")
  COMPREPLY=("${COMPREPLY[@]#"${word%"${COMP_WORDS[COMP_CWORD]}"}"}")
}
complete -o default -F _btrmesh btrmesh
