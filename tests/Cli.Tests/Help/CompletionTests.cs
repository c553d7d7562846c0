using System.CommandLine;
using System.Diagnostics;
using Xunit;

namespace OpSync.Cli.Tests.Help;

/// <summary>Shells complete commands and flags with suggestions from the program itself.</summary>
public sealed class CompletionTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Bash_completes_a_command()
    {
        string script = $"""
            opsync() (dotnet exec '{Path.Combine(AppContext.BaseDirectory, "opsync.dll")}' "$@")
            {await ScriptAsync("bash")}
            COMP_LINE='opsync blocks mis' COMP_POINT=17
            _opsync opsync
            echo "$COMPREPLY"
            """;
        ProcessTextOutput bash = await Process.RunAndCaptureTextAsync("bash", ["-c", script], Token);

        Assert.Equal("missing\n", bash.StandardOutput);
    }

    [Theory]
    [InlineData("zsh", "compdef _opsync opsync")]
    [InlineData("fish", "complete -c opsync")]
    public async Task Zsh_and_fish_have_their_own_completion_scripts(string shell, string expected) =>
        Assert.Contains(expected, await ScriptAsync(shell), StringComparison.Ordinal);

    private static async Task<string> ScriptAsync(string shell)
    {
        using StringWriter output = new();
        Assert.Equal(0, await Program.CreateRoot().Parse(["completion", shell])
            .InvokeAsync(new InvocationConfiguration { Output = output }, Token));
        return output.ToString();
    }
}
