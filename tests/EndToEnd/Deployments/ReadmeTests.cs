using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Deployments;

/// <summary>Runs the README's <c>opsync</c> commands against a gossip-only op-node and the recorded devnet blocks.</summary>
public sealed class ReadmeTests : IDisposable
{
    /// <summary>The replica's catch-up crosses Lagoon, at block 450.</summary>
    private const ulong Tip = 455;

    private readonly TempDirectory _temp = new();
    private readonly string _listen = $"127.0.0.1:{FreePort.Find()}";
    private readonly Dictionary<string, Uri> _doubles = [];
    private readonly List<Process> _processes = [];
    private readonly ConcurrentQueue<string> _output = [];
    private string[] _launcher = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        foreach (Process process in _processes)
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        _temp.Dispose();
    }

    [Long]
    [Fact]
    public async Task Readme_commands_keep_a_lagging_replica_at_the_tip_through_a_restart_and_lost_gossip()
    {
        Skip.UnlessLinux();
        RetimedDevnet devnet = new(Tip);
        Directory.CreateDirectory(_temp["chain"]);
        await using LiveChain chain = await LiveChain.StartAsync(_temp["chain"], devnet.Spec, devnet.Blocks(), past: Tip);
        await using ScriptedEngine replica = chain.CreateReplica(head: Tip - 21);
        await using ScriptedEngine replicaRpc = replica.OpenRpcPort();
        await File.WriteAllTextAsync(_temp["jwt.hex"], Convert.ToHexStringLower(replica.JwtSecret), Token);
        _doubles["http://10.0.0.7:9545"] = chain.SourceUrl;
        _doubles["http://10.0.0.7:8545"] = chain.Rpc.Url;
        _doubles["http://10.0.0.8:8551"] = replica.Url;
        _doubles["http://10.0.0.8:8545"] = replicaRpc.Url;

        // The variables avoid the default ports, and supply the signer that is built in for a public network.
        _launcher =
        [
            "env", "-C", _temp.Path, $"OPSYNC_HTTP_LISTEN={_listen}", "OPSYNC_P2P_LISTEN=/ip4/127.0.0.1/tcp/0",
            $"OPSYNC_CHAINS_0_SIGNER={chain.OpNode.Signer}",
        ];

        Opsync.Result init = (await Opsync.RunBehindAsync(_launcher, FromReadme("init"))).ExpectExit(0);
        Assert.Matches(@"ok +backfill of chain-901 +Fetched block \d+ from endpoint", init.Output);

        // The lagging replica is first observed, and reaches the tip once OpSync may drive it.
        Process service = Start("up");
        await TestTime.UntilAsync(
            () => Opsync.RunAsync("status", "--gateway", $"http://{_listen}"),
            static status => status.Output.Contains("is on for 3 of 3", StringComparison.Ordinal));
        (await Opsync.RunBehindAsync(_launcher, FromReadme("nodes add .* any"))).ExpectExit(0);
        (await Opsync.RunBehindAsync(_launcher, FromReadme("nodes add .* opsync"))).ExpectExit(0);
        await UntilAsync(() => replica.Head >= chain.Head);

        // The replica receives the blocks that were produced while OpSync was stopped.
        await Opsync.SignalAsync(service, PosixSignal.SIGTERM);
        await service.WaitForExitAsync(Token).WaitAsync(TestTime.Max, Token);
        Assert.Equal(0, service.ExitCode);
        Opsync.Result doctor = await Opsync.RunBehindAsync(_launcher, FromReadme("doctor", page: "docs/guide/adopt.md"));
        Assert.Matches(@"ok +gossip of chain-901 +Received block \d+", doctor.ExpectExit(0).Output);
        await UntilAsync(() => chain.Head >= replica.Head + 5);
        Start("up");
        await UntilAsync(() => replica.Head >= chain.Head && chain.OpNode.HasSubscriber);

        // The replica passes a block whose gossip message is lost, and its finalized head advances.
        ulong lost = chain.Head + 2;
        chain.IsGossiped = number => number != lost;
        await UntilAsync(() => replica.Head > lost && replica.Model.Finalized?.Number >= Tip);

        using HttpClient http = new();

        // A scrape omits the chain's metrics if its grains respond too late.
        string metrics = await TestTime.UntilAsync(
            () => http.GetStringAsync(new Uri($"http://{_listen}/metrics"), Token),
            static text => text.Contains("opsync_chain_gossip_mesh_peers{", StringComparison.Ordinal));
        Assert.Matches("""opsync_gossip_blocks\w*\{[^}]*"accepted"[^}]*\} [1-9]""", metrics);
        Assert.Matches("""opsync_chain_gossip_mesh_peers\{[^}]*\} 1""", metrics);
        Assert.Matches("""opsync_chain_new_blocks_total\{[^}]*"fetch"[^}]*\} \d""", metrics);
        using StringContent call = new("""{"jsonrpc":"2.0","id":1,"method":"opp2p_peerStats"}""", null, "application/json");
        using HttpResponseMessage stats = await http.PostAsync(new Uri($"http://{_listen}/rpc/901"), call, Token);
        Assert.Contains("\"blocksTopicV4\":1", await stats.Content.ReadAsStringAsync(Token), StringComparison.Ordinal);
        _output.Clear();
        Start("status");
        await UntilAsync(() => _output.Any(static line => line.StartsWith("Healthy", StringComparison.Ordinal)));
        Assert.Empty(replica.Model.Mistakes);
    }

    /// <summary>Returns the arguments of a README command. Each URL in it must have a test double.</summary>
    private string[] FromReadme(string command, string page = "README.md")
    {
        string readme = File.ReadAllText(RepositoryRoot.Combine(page));
        Match line = Assert.Single(Regex.Matches(readme, $"^opsync ({command}[^#\n]*)", RegexOptions.Multiline));
        return
        [
            .. line.Groups[1].Value.Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(static word => word == "10.0.0.8" ? "reth-2" : word)   // a local node is named after its software
                .Select(word => word.Contains("://", StringComparison.Ordinal) ? $"{_doubles[word]}" : word),
        ];
    }

    private Process Start(string command)
    {
        Process process = Opsync.StartBehind(_launcher, FromReadme(command));
        _processes.Add(process);
        process.OutputDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        process.ErrorDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }

    private Task<bool> UntilAsync(Func<bool> condition) => TestTime.UntilAsync(
        () => Task.FromResult(condition()), static isMet => isMet, _ => string.Join('\n', _output.TakeLast(60)));
}
