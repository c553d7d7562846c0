using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Remote;
using OpSync.Hosting;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Arguments;

/// <summary>Gives every option and argument an empty value and seeded odd ones. None may cause a stack trace.</summary>
/// <remarks>
/// All paths are relative to a temporary directory, and the environment replaces the default address with a stub gateway's.
/// Commands that listen, probe default addresses or start processes are only parsed. <c>config check</c> has the flags of
/// <c>up</c>, <c>silo</c> and <c>gateway</c>.
/// </remarks>
[CollectionDefinition(nameof(OddInputTests), DisableParallelization = true)]   // the directory and variables are process-wide
[Collection(nameof(OddInputTests))]
public sealed class OddInputTests : IAsyncLifetime
{
    /// <summary>Commands that use only files and a gateway.</summary>
    private static readonly string[] Runnable =
    [
        "alerts", "anchors", "backup", "blocks", "chains", "completion", "config", "export", "help", "import", "incidents", "key",
        "migrate", "nodes", "peers", "ranges", "restore", "state", "status", "stream", "streams", "sync", "token",
        "upgrade-check",
    ];

    private static readonly string[] Numbers =
        ["0", "-1", "7", "1,5", "1e400", "NaN", "0x", "2147483647", "9223372036854775807", "18446744073709551615", "99999999d"];

    private static readonly string[] Words = [" ", "word", "a b", "a,b", "a=b", "1:2", "%zz?#", "{0}", "\u00fc\n", new('x', 300)];

    private static readonly string[] Paths =
    [
        ".", "folder", "missing/file", "text/file", "text", "empty", "array.json", "object.json", "text.gz", "@missing",
        "@folder",
    ];

    private static readonly ReleasedFiles Release = ReleasedFiles.All[^1];

    private readonly TempDirectory _temp = new();
    private readonly string _originalDirectory = Environment.CurrentDirectory;
    private readonly Dictionary<string, string?> _originalVariables = [];
    private StubGateway _gateway = null!;
    private int _runs;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        (int, string) status = StubGateway.Recorded("GET /v1/status");
        _gateway = await StubGateway.StartAsync(request => request == "GET /v1/status" ? status : StubGateway.NotFound);
        foreach (string name in Environment.GetEnvironmentVariables().Keys.Cast<string>().Where(IsSetting)) Set(name, null);
        Set("OPSYNC_HTTP_LISTEN", new Uri(_gateway.Url).Authority);
        Set("OPSYNC_TOKEN", "token-of-a-caller");
        Set("TMPDIR", _temp.Path);

        static bool IsSetting(string name) =>
            name.StartsWith("OPSYNC_", StringComparison.Ordinal) && name is not ("OPSYNC_LONG" or Seeds.Variable);
    }

    public async ValueTask DisposeAsync()
    {
        Environment.CurrentDirectory = _originalDirectory;
        foreach ((string name, string? value) in _originalVariables) Environment.SetEnvironmentVariable(name, value);
        await _gateway.DisposeAsync();
        _temp.Dispose();
    }

    [Fact]
    public async Task Odd_input_gives_no_stack_trace()
    {
        await EnterNewDirectoryAsync();
        Assert.Equal(new Uri(_gateway.Url), LocalService.Find().Address);   // before any command can contact it
        Random random = Seeds.Create(1);
        HashSet<(string, string, string?)> seen = [];
        List<string> faults = [];
        foreach (Input input in Discover(Program.CreateRoot(), [], []).Where(static i => Runnable.Contains(i.Words[0])))
        {
            // The commands of a group read a shared option with the same code.
            if (input.Varied is Option option && !seen.Add((input.Words[0], option.Name, option.Description))) continue;
            string[] values = ValuesOf(input.Varied);
            random.Shuffle(values);
            await EnterNewDirectoryAsync();
            foreach (string value in values.Take(Rounds.Of(1, values.Length)).Prepend(""))
            {
                string[] arguments = ArgumentsOf(input, value);
                if (await FindFaultAsync(arguments) is { } fault) faults.Add($"'{string.Join("' '", arguments)}': {fault}");
            }
        }

        Assert.True(faults.Count == 0, $"{Seeds.Describe(1)}\n{string.Join('\n', faults)}");
        Assert.InRange(_runs, 200, int.MaxValue);
        Assert.NotEmpty(_gateway.Requests);
    }

    [Fact]
    public void Empty_path_is_rejected_before_any_command_runs()
    {
        RootCommand root = Program.CreateRoot();
        Input[] paths = [.. Discover(root, [], []).Where(static i => i.Varied.Name is "--config" or "--data-dir" or "--out")];

        Assert.NotEmpty(paths);
        Assert.All(paths, i => Assert.Throws<UsageException>(() => EmptyArguments.Check(root.Parse(ArgumentsOf(i, "")))));
    }

    [Theory]
    [InlineData("nodes", "add", "a", "--rpc", "")]
    [InlineData("nodes", "rolling-restart", "--all", "--", "./upgrade.sh", "")]
    [InlineData("up", "--p2p-key", "")]
    [InlineData("export", "", "--help")]
    public void Empty_value_that_has_a_meaning_is_accepted(params string[] arguments) =>
        Assert.Null(Record.Exception(() => EmptyArguments.Check(Program.CreateRoot().Parse(arguments))));

    private static IEnumerable<Input> Discover(Command command, string[] words, Option[] inherited)
    {
        Option[] options = [.. inherited, .. command.Options];
        IEnumerable<Symbol> varied = [.. options.Where(static o => o.Arity.MinimumNumberOfValues > 0), .. command.Arguments];
        IEnumerable<Input> own = command.Action is null ? [] : varied.Select(v => new Input(words, command, options, v));
        return own.Concat(command.Subcommands.SelectMany(
            c => Discover(c, [.. words, c.Name], [.. options.Where(static o => o.Recursive)])));
    }

    private static async Task<string?> FindFaultAsync(string[] arguments)
    {
        using CapturedConsole console = new();
        await Task.Run(() => Program.Main(arguments)).WaitAsync(TestTime.Max);
        return console.Error.Contains("   at ", StringComparison.Ordinal) ? console.Error : null;
    }

    /// <summary>An address is either the stub gateway's, or has no host at all.</summary>
    private string[] ValuesOf(Symbol symbol) => symbol switch
    {
        { Name: "--postgres" } => ["=", "a=b"],
        Option { HelpName: "URL" or "PEER" or "MULTIADDR" } =>
            ["http://", $"{_gateway.Url}/a b%zz?#", $" {_gateway.Url} ", _gateway.Url.Replace("http:", "ftp:")],
        _ => [.. Numbers, .. Words, .. Paths],
    };

    /// <summary>Returns a command line that is plausible except for one value, so that the command uses that value.</summary>
    private string[] ArgumentsOf(Input input, string value)
    {
        Dictionary<string, string[]> flags = [];
        foreach (Option option in input.Options)
        {
            if (UsualValueOf(input, option) is { } usual) flags[option.Name] = usual;
        }

        if (input.Varied is Option) flags[input.Varied.Name] = [value];
        return
        [
            .. input.Words,
            .. input.Command.Arguments.Select(a => a == input.Varied ? value : UsualValueOf(input, a)),
            .. flags.SelectMany(static f => f.Value.Prepend(f.Key)),
        ];
    }

    private string[]? UsualValueOf(Input input, Option option) => option.Name switch
    {
        // Without a gateway, these commands would dial the peers that the recorded data names.
        "--gateway" when input.Command.Name is "sync" or "fill" or "fetch" => [_gateway.Url],
        "--first" or "--from" or "--below" => ["1"],
        "--last" => ["64"],
        "--anchor" or "--block" => [Release.Anchor],
        "--data-dir" when input.Command.Name == "restore" => ["restored"],
        "--yes" or "--force" or "--dry-run" => [],
        _ => option.Required ? ["1"] : null,
    };

    private static string UsualValueOf(Input input, Argument argument) => (input.Command.Name, argument.Name) switch
    {
        ("import", _) => Release.PathOf("blocks.opsync.gz"),
        ("restore", _) => "opsync-data",
        _ => "1",
    };

    /// <summary>Creates a working directory with a configuration, stored blocks, and the files that odd values name.</summary>
    private async Task EnterNewDirectoryAsync()
    {
        Environment.CurrentDirectory = Directory.CreateDirectory(_temp[$"{++_runs}/work"]).FullName;
        Directory.CreateDirectory("folder");
        await Release.ExtractAsync("sync.tar.gz", "opsync-data", Token);
        (string, string)[] files =
        [
            ("opsync.json", "{}"), ("text", "text\n"), ("text.gz", "text"), ("empty", ""), ("array.json", "[]"),
            ("object.json", "{}"),
        ];
        foreach ((string name, string text) in files) await File.WriteAllTextAsync(name, text, Token);
    }

    private void Set(string name, string? value)
    {
        _originalVariables.TryAdd(name, Environment.GetEnvironmentVariable(name));
        Environment.SetEnvironmentVariable(name, value);
    }

    /// <param name="Words">The names of the command and its parents.</param>
    /// <param name="Options">The command's own and inherited options.</param>
    /// <param name="Varied">The option or argument that gets odd values.</param>
    private sealed record Input(string[] Words, Command Command, Option[] Options, Symbol Varied);
}
