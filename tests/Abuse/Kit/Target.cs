using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Devp2p.Records;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Libp2p.Swarms;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Abuse.Kit;

/// <summary>
/// An <c>opsync serve</c> process with default limits, and an honest peer that checks that it still serves blocks.
/// </summary>
public sealed class Target : Fixture
{
    /// <summary>Number of blocks in the served chain.</summary>
    public const int Blocks = 40;

    /// <summary>
    /// Maximum growth of resident memory after abuse. Allows for warmed-up pools and heaps, but not for retained input.
    /// </summary>
    private const long MemoryLeftMax = 128L << 20;

    /// <summary>Allowance for additional open files other than sockets, such as libraries and the store.</summary>
    private const int OthersMore = 24;

    /// <summary>
    /// Allowance for sockets that the runtime creates. It applies to all tests together, so leaks from individual tests add up.
    /// </summary>
    private const int SocketsMore = 2;

    private readonly TempDirectory _temp = new();
    private Process _process = null!;
    private Task<string> _errors = null!;
    private ProcessStats _base;
    private string[] _protocols = [];
    private PeerIdentity _identity = null!;
    private Swarm _honest = null!;

    /// <summary>Full multiaddr with the peer id.</summary>
    internal Multiaddr Address { get; private set; } = null!;

    /// <summary>The enode URL for execution clients.</summary>
    internal EnodeUrl Enode { get; private set; } = null!;

    /// <summary>The endpoint for raw socket connections.</summary>
    internal IPEndPoint EndPoint => new(Address.IpAddress!, Address.TcpPort!.Value);

    /// <summary>The protocol that is served.</summary>
    internal string Protocol => _protocols[0];

    /// <summary>The rollup configuration of the chain.</summary>
    internal string Rollup => _temp["rollup.json"];

    /// <summary>The tip as NUMBER:HASH.</summary>
    internal string Anchor { get; private set; } = "";

    /// <summary>Current resource usage of the process.</summary>
    internal ProcessStats Figures => ProcessStats.Of(_process.Id);

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    protected override async ValueTask StartAsync()
    {
        Opsync.Result chain = await Opsync.RunAsync(
            "demo-chain", "--rollup", Rollup, "--data-dir", _temp["source"], "--blocks", $"{Blocks}", "--profile", "Default");
        Anchor = chain.ExpectExit(0).Output.Split(' ')[0];
        _process = Opsync.Start("serve", "--rollup", Rollup, "--data-dir", _temp["source"], "--listen", "/ip4/127.0.0.1/tcp/0");
        _errors = _process.StandardError.ReadToEndAsync();
        string? address = await _process.StandardOutput.ReadLineAsync(CancellationToken.None).AsTask().WaitAsync(TestTime.Max);
        if (address is null) Assert.Fail("serve ended: " + await _errors);
        Assert.True(Multiaddr.TryParse(address, out Multiaddr? parsed));
        Address = parsed;
        string? url = await _process.StandardOutput.ReadLineAsync(CancellationToken.None).AsTask().WaitAsync(TestTime.Max);
        Assert.True(EnodeUrl.TryParse(url, out EnodeUrl? enode));
        Enode = enode;
        ulong chainId = (ulong)JsonNode.Parse(await File.ReadAllTextAsync(Rollup))!["l2_chain_id"]!;
        _protocols = [PayloadByNumber.ProtocolId(chainId), PayloadByNumber.ProtocolIdOfSpec(chainId)];
        _identity = PeerIdentity.Create(KeyType.Secp256k1);
        _honest = NewSwarm(_identity);

        // Warm up each code path once before measuring the baseline.
        await AskAsync(_honest, 1);
        int open;
        using (PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519))
        await using (Swarm newPeer = NewSwarm(identity))
        {
            await AskAsync(newPeer, 9);
            open = Figures.Sockets;
        }

        _base = await WhenAsync(f => f.Sockets < open);   // the new peer's socket is closed
    }

    protected override async ValueTask StopAsync()
    {
        await _honest.DisposeAsync();
        _identity.Dispose();
        if (!_process.HasExited) _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync(CancellationToken.None);
        _process.Dispose();
        _temp.Dispose();
    }

    /// <summary>Fails unless an already connected peer gets a block. Returns the elapsed seconds.</summary>
    internal Task<double> AskAsConnectedAsync() => AskAsync(_honest, 7);

    /// <summary>Fails unless a new peer connects and gets a block. Returns the elapsed seconds.</summary>
    internal async Task<double> RequestAsNewPeerAsync()
    {
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519);
        await using Swarm swarm = NewSwarm(identity);
        return await AskAsync(swarm, 9);
    }

    /// <summary>
    /// Final check of every test: connected and new honest peers are served, no descriptors leak, and memory is within the limit.
    /// </summary>
    internal async Task AssertUnharmedAsync(string during = "")
    {
        double connected = await AskAsConnectedAsync(), newPeer = await RequestAsNewPeerAsync();
        ProcessStats before = Figures;
        ProcessStats figures = await WhenAsync(
            f => f.Sockets <= _base.Sockets + SocketsMore && f.Memory <= _base.Memory + MemoryLeftMax);
        TestContext.Current.TestOutputHelper!.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"served after {connected:0.000} s (connected) and {newPeer:0.000} s (new peer); at the start {_base}; "
                + $"at the end of the abuse {before}; then {figures}. {during}"));
        Assert.True(figures.Sockets <= _base.Sockets + SocketsMore, $"{figures.Sockets} sockets, {_base.Sockets} at the start");
        Assert.True(
            figures.Others <= _base.Others + OthersMore, $"{figures.Others} other descriptors, {_base.Others} at the start");
        Assert.True(
            figures.Memory <= _base.Memory + MemoryLeftMax, $"{figures.Memory >> 20} MiB, {_base.Memory >> 20} MiB at the start");
    }

    private async Task<double> AskAsync(Swarm swarm, ulong number)
    {
        long started = Stopwatch.GetTimestamp();
        byte[] request = new byte[PayloadByNumber.RequestSize];
        PayloadByNumber.WriteRequest(number, request);
        string last = "";
        while (Stopwatch.GetElapsedTime(started) < TestTime.Max)
        {
            await AssertRunningAsync();
            DialResult dial = await swarm.DialAsync(Address.PeerId, [Address], Ct);
            last = $"dial: {dial.Outcome} {dial.Detail}";
            if (!dial.IsConnected) continue;
            ExchangeResult result = await Exchange.RequestAsync(
                swarm, Address.PeerId!, _protocols, request, new ExchangeLimits(), Ct);
            using PooledResponse? response = result.Response;
            last = $"request: {result.Outcome}, code {response?.Memory.Span[0]}";
            if (result.IsOk && response!.Memory.Span[0] == (byte)ResultCode.Success)
                return Stopwatch.GetElapsedTime(started).TotalSeconds;
        }

        Assert.Fail($"an honest peer was not served within {TestTime.Max}: {last}; {Figures}");
        return 0;
    }

    /// <summary>Connects a libp2p peer that must be accepted.</summary>
    internal Task<RawLibp2pPeer> LetInAsync(IPAddress source) =>
        ConnectAsync(source, () => RawLibp2pPeer.SecureAsync(EndPoint, source, Ct));

    /// <summary>Connects an execution client that must be accepted.</summary>
    internal Task<RawDevp2pPeer> JoinAsync(IPAddress source) => ConnectAsync(source, () => RawDevp2pPeer.JoinAsync(this, source));

    /// <summary>Retries, because the first attempts can fail on a busy machine.</summary>
    private async Task<T> ConnectAsync<T>(IPAddress source, Func<Task<T?>> attempt)
        where T : class
    {
        long started = Stopwatch.GetTimestamp();
        while (true)
        {
            if (await attempt() is { } peer) return peer;
            await AssertRunningAsync();
            Assert.True(Stopwatch.GetElapsedTime(started) < TestTime.Max, $"{source} was not let in.");
            await Task.Delay(TimeSpan.FromMilliseconds(50), Ct);
        }
    }

    /// <summary>
    /// Waits until the resource usage meets the condition or the timeout expires. Returns the last measurement.
    /// </summary>
    internal async Task<ProcessStats> WhenAsync(Func<ProcessStats, bool> isDone)
    {
        long started = Stopwatch.GetTimestamp();
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(50));
        ProcessStats figures = Figures;
        while (!isDone(figures) && Stopwatch.GetElapsedTime(started) < TestTime.Max)
        {
            await timer.WaitForNextTickAsync(Ct);
            figures = Figures;
        }

        return figures;
    }

    private async Task AssertRunningAsync()
    {
        if (_process.HasExited) Assert.Fail($"serve exited with code {_process.ExitCode}\nstderr: {await _errors}");
    }

    private static Swarm NewSwarm(PeerIdentity identity) =>
        new(new SwarmOptions(), identity, NullLogger.Instance, TimeProvider.System);
}

/// <summary>Runs all abuse tests sequentially against one process.</summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class TargetCollection : ICollectionFixture<Target>
{
    public const string Name = "target";
}
