using System.CommandLine;

namespace OpSync.Cli.Help;

/// <c>opsync completion</c>: prints a shell completion script. The script queries the program itself, so suggestions always match
/// the installed version.
internal static class CompletionCommand
{
    private const string Bash = """
        # opsync in bash. This session:  source <(opsync completion bash)   Permanently: add that line to ~/.bashrc
        _opsync() {
          local IFS=$'\n'
          COMPREPLY=($("$1" "[suggest:$COMP_POINT]" "$COMP_LINE" 2>/dev/null))
        }
        complete -o default -F _opsync opsync
        """;

    private const string Zsh = """
        #compdef opsync
        # opsync in zsh. This session:  source <(opsync completion zsh)   Permanently: add that line to ~/.zshrc, below compinit
        _opsync() {
          local line="${(j: :)words[1,CURRENT]}"
          local -a found
          found=("${(@f)$("$words[1]" "[suggest:${#line}]" "$line" 2>/dev/null)}")
          if [[ -n "$found" ]]; then compadd -a found; else _files; fi
        }
        compdef _opsync opsync
        """;

    private const string Fish = """
        # opsync in fish. This session:  opsync completion fish | source
        # Permanently: opsync completion fish > ~/.config/fish/completions/opsync.fish
        function __opsync
          set -l line (commandline -cp)
          opsync "[suggest:"(string length -- "$line")"]" "$line" 2>/dev/null
        end
        complete -c opsync -a '(__opsync)'
        """;

    public static Command Create()
    {
        Argument<string> shell = new("shell") { Description = "bash, zsh or fish" };
        shell.AcceptOnlyFromAmong("bash", "zsh", "fish");
        Command command =
            new("completion", "Print a shell completion script: source <(opsync completion bash)") { shell };
        command.SetAction(parsed => parsed.InvocationConfiguration.Output.WriteLine(parsed.GetValue(shell) switch
        {
            "bash" => Bash,
            "zsh" => Zsh,
            _ => Fish,
        }));
        return command;
    }
}
