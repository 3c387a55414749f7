# bash completion for btrmesh. The program itself supplies the candidates.
_btrmesh() {
  # Parse the whole line, because bash splits words at the "@" in replica names.
  local typed=${COMP_LINE:0:COMP_POINT} line candidate
  local word=${typed##*[[:space:]]}
  read -ra line <<<"${typed%"$word"}"
  [[ $word == -* ]] && line+=("$word")
  # compgen -W would expand the candidates, and a share can be called $(reboot).
  COMPREPLY=()
  while IFS= read -r candidate; do
    printf -v candidate %q "$candidate"
    [[ $candidate == "$word"* ]] && COMPREPLY+=("$candidate")
  done < <("${line[@]}" --generate-bash-completion 2>/dev/null)
  COMPREPLY=("${COMPREPLY[@]#"${word%"${COMP_WORDS[COMP_CWORD]}"}"}")
}
complete -o default -F _btrmesh btrmesh
