using System.Diagnostics;
using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fleet;

/// <summary>Runs HAProxy with the documented configuration in front of two clients.</summary>
[InProcess]
public sealed partial class BalancerTests : IDisposable
{
    private const ulong PastBlocks = 30;

    private readonly TempDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Long]
    [Fact]
    public async Task HAProxy_serves_users_through_a_rolling_restart_a_failing_port_a_stall_and_a_reorg()
    {
        Skip.UnlessTool("haproxy");
        ReorgingBlocks blocks = new();
        await using LiveChain sequencer = await LiveChain.StartAsync(_directory.Path, blocks.Spec, blocks.List(), PastBlocks);
        await using ScriptedEngine a = new(sequencer.Spec), b = new(sequencer.Spec);
        await using UserPort first = new("node-1", a), second = new("node-2", b), backup = new("backup", b);
        await File.WriteAllTextAsync(InDirectory("jwt.hex"), Convert.ToHexStringLower(a.JwtSecret), Token);
        string[] settings =
        [
            "chains[0].follow.depth=all",
            "nodes[0].name=node-1", $"nodes[0].engine={a.Url}", $"nodes[0].rpc=http://{first.Address}",
            "nodes[1].name=node-2", $"nodes[1].engine={b.Url}", $"nodes[1].rpc=http://{second.Address}",
            $"nodes[0].jwtSecret={InDirectory("jwt.hex")}", $"nodes[1].jwtSecret={InDirectory("jwt.hex")}",
            "nodes[2].name=source", $"nodes[2].rpc={sequencer.Rpc.Url}", "nodes[2].driver=observe", "nodes[2].replica=false",
        ];
        await using Service service =
            await sequencer.FollowAsync(InDirectory("service"), [.. settings.SelectMany(static s => new[] { "--set", s })]);
        int port = FreePort.Find();
        string page = await File.ReadAllTextAsync(RepositoryRoot.Combine("docs", "guide", "load-balancing.md"), Token);
        GroupCollection sections = Configuration().Match(page).Groups;
        (string, string)[] places =
        [
            ("bind :8080", $"bind 127.0.0.1:{port}"), ("hdr Authorization \"Bearer TOKEN\"", "hdr Host localhost"),
            ("10.0.0.5 port 8645", service.EndPoint.Replace(":", " port ", StringComparison.Ordinal)),
            ("10.0.0.21:8545 backup", $"{backup.Address} backup"), ("10.0.0.22:8545 backup", $"{backup.Address} backup"),
            ("10.0.0.21:8545", first.Address), ("10.0.0.22:8545", second.Address), ("inter 2s", "inter 300ms"),
        ];
        await File.WriteAllTextAsync(
            InDirectory("haproxy.cfg"), places.Aggregate(
                sections["common"].Value + sections["backend"].Value, static (text, place) =>
                    text.Replace(place.Item1, place.Item2, StringComparison.Ordinal)), Token);
        using Process proxy = Process.Start("haproxy", ["-db", "-f", InDirectory("haproxy.cfg")]);
        try
        {
            using HttpClient reader = new() { BaseAddress = new Uri($"http://127.0.0.1:{port}") };

            // Before its first health check, the proxy treats every client as healthy.
            await UntilCheckedAsync(service, HttpStatusCode.OK, "s old", "node-1", "node-2");
            await UntilAsync(reader, "node-1 node-2");
            await RestartFirstAsync(service, reader);

            // Both replicas stall, so only its failing port removes the first one.
            first.IsFailing = true;
            await RunAsync(service, "pause", "--all", "--for", "1h");
            await UntilAsync(reader, "node-2");

            // The source stays current, and the first replica returns only if the stalled replicas still fail open.
            await UntilCheckedAsync(service, HttpStatusCode.ServiceUnavailable, "s old", "node-2");
            first.IsFailing = false;
            await UntilAsync(reader, "node-1 node-2");

            // The paused replicas keep their last two blocks, as those whose op-nodes wait for the batch do.
            blocks.ReplaceFrom(Math.Min(a.Head, b.Head) - 1);
            await RunAsync(service, "drain", "node-1");
            await UntilAsync(reader, "node-2");
            await UntilCheckedAsync(service, HttpStatusCode.ServiceUnavailable, "non-canonical", "node-2");
            await RunAsync(service, "undrain", "node-1");
            await UntilCheckedAsync(service, HttpStatusCode.ServiceUnavailable, "non-canonical", "node-1");
            await UntilAsync(reader, "node-1 node-2");
        }
        finally
        {
            proxy.Kill();
            await proxy.WaitForExitAsync(CancellationToken.None);
        }
    }

    private string InDirectory(string name) => Path.Combine(_directory.Path, name);

    private async Task RestartFirstAsync(Service service, HttpClient reader)
    {
        string script = $"while [ -e {InDirectory("jwt.hex")} ] && [ ! -e {InDirectory("go")} ]; do sleep 0.1; done";
        Task<Opsync.Result> turn = Opsync.RunAsync(
            "nodes", "rolling-restart", "node-1", "--min-ready", "0s", "--gateway", service.Address,
            "--", "sh", "-c", script);
        await await Task.WhenAny(turn, UntilAsync(reader, "node-2"));
        if (turn.IsCompleted) (await turn).ExpectExit(0);
        await File.WriteAllTextAsync(InDirectory("go"), "", Token);
        (await turn).ExpectExit(0);
        await UntilAsync(reader, "node-1 node-2");
    }

    private static async Task RunAsync(Service service, params string[] command) =>
        (await Opsync.RunAsync(["nodes", .. command, "--gateway", service.Address])).ExpectExit(0);

    /// <summary>Waits for a result of the health check without fail-open.</summary>
    private static async Task UntilCheckedAsync(Service service, HttpStatusCode status, string reason, params string[] nodes)
    {
        foreach (string node in nodes)
        {
            await TestTime.UntilAsync(
                async () =>
                {
                    using HttpResponseMessage check = await service.Http.GetAsync($"/v1/nodes/{node}/health?maxLag=10", Token);
                    return (check.StatusCode, Text: await check.Content.ReadAsStringAsync(Token));
                },
                check => check.StatusCode == status && check.Text.Contains(reason, StringComparison.Ordinal));
        }
    }

    /// <summary>Waits until exactly the given clients respond.</summary>
    private static Task UntilAsync(HttpClient reader, string names) => TestTime.UntilAsync(
        async () =>
        {
            SortedSet<string> answers = [];
            for (int i = 0; i < 6; i++)
            {
                using HttpResponseMessage? answer = await TryAsync(reader);
                answers.Add(answer is null ? "nobody" : await answer.Content.ReadAsStringAsync(Token));
            }

            return string.Join(' ', answers);
        },
        all => all == names, all => $"{all} answer, not {names}.");

    private static async Task<HttpResponseMessage?> TryAsync(HttpClient reader)
    {
        try
        {
            return await reader.GetAsync("/", Token);
        }
        catch (HttpRequestException)
        {
            return null;   // the proxy has not started yet
        }
    }

    /// <summary>The first example up to its backend, and the backend that replaces it.</summary>
    [GeneratedRegex(
        "```haproxy\n(?<common>.*?\n)backend fleet\n.*?```\n(?<backend>backend fleet\n.*?)```", RegexOptions.Singleline)]
    private static partial Regex Configuration();

    /// <summary>The blocks of a sequencer that can replace its latest ones.</summary>
    private sealed class ReorgingBlocks
    {
        private readonly SampleChainOptions _options = new()
        {
            Profile = SampleProfile.Small,
            GenesisTime = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() - PastBlocks,
            BlockMilliseconds = 1_000,
        };

        private ulong _replacedFrom;

        public ChainSpec Spec => new SampleChain(_options).Spec;

        public void ReplaceFrom(ulong height) => Volatile.Write(ref _replacedFrom, height);

        public IEnumerable<SampleBlock> List()
        {
            foreach (SampleBlock block in new SampleChain(_options).Blocks(long.MaxValue))
            {
                if (Volatile.Read(ref _replacedFrom) > 0) break;
                yield return block;
            }

            SampleChain branch = new(_options with { SplitAt = _replacedFrom, SplitSeed = 2 });
            foreach (SampleBlock block in branch.Blocks(long.MaxValue).Skip((int)_replacedFrom - 1)) yield return block;
        }
    }

    /// <summary>A proxy before a client's RPC port. It responds to GET with its name, which shows where a request went.</summary>
    private sealed class UserPort : IAsyncDisposable
    {
        private readonly HttpClient _http = new();
        private readonly HttpListener _listener;
        private readonly ScriptedEngine _rpc;
        private readonly string _name;

        public UserPort(string name, ScriptedEngine client)
        {
            _name = name;
            _rpc = client.OpenRpcPort();
            Address = $"127.0.0.1:{FreePort.Find()}";
            _listener = new HttpListener { Prefixes = { $"http://{Address}/" } };
            _listener.Start();
            _ = Task.Run(async () =>
            {
                while (true) _ = RespondAsync(await _listener.AcceptAsync());
            });
        }

        public string Address { get; }

        /// <summary>True to respond to every request with 502.</summary>
        public bool IsFailing { get; set; }

        public async ValueTask DisposeAsync()
        {
            _listener.Close();
            _http.Dispose();
            await _rpc.DisposeAsync();
        }

        private async Task RespondAsync(HttpListenerContext context)
        {
            byte[] body = Encoding.UTF8.GetBytes(_name);
            if (IsFailing)
            {
                context.Response.StatusCode = (int)HttpStatusCode.BadGateway;
                body = "Bad Gateway"u8.ToArray();
            }
            else if (context.Request.HttpMethod == "POST")
            {
                using StreamReader request = new(context.Request.InputStream);
                using StringContent call = new(await request.ReadToEndAsync(CancellationToken.None));
                using HttpResponseMessage response = await _http.PostAsync(_rpc.Url, call, CancellationToken.None);
                body = await response.Content.ReadAsByteArrayAsync(CancellationToken.None);
            }

            context.Response.Close(body, willBlock: false);
        }
    }
}
