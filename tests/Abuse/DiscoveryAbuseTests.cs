using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using OpSync.Abuse.Kit;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;
using OpSync.PeerKit.Discovery;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Abuse;

/// <summary>Abuse of the UDP port of an <c>opsync up</c> process that has discovery enabled.</summary>
[Collection(TargetCollection.Name)]
[Full(Part.Abuse)]
public sealed class DiscoveryAbuseTests(Target target) : IAsyncLifetime
{
    /// <summary>Maximum growth of resident memory after a flood, as in <see cref="Target"/>.</summary>
    private const long MemoryLeftMax = 96L << 20;

    /// <summary>
    /// Offset of a byte of the record's signature in a handshake packet: after the mask, the header, the sender's identity proof
    /// and the record's prefix.
    /// </summary>
    private const int SignatureOffset = 16 + 23 + 34 + 64 + 33 + 20;

    /// <summary>PING without a request id, seq 1.</summary>
    private static readonly byte[] Ping = [1, 0xc2, 0x80, 1];

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60), s_answerTime = TimeSpan.FromSeconds(1);

    private readonly TempDirectory _temp = new();
    private Process _process = null!;
    private NodeRecord _record = null!;

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        // The only bootnode is unreachable, so the process queries no other node.
        string unreachable = (target.Enode with { Host = "127.0.0.1", TcpPort = 1, UdpPort = 1 }).ToString();
        _process = Opsync.Start(
            "up", "--rollup", target.Rollup, "--data-dir", _temp["data"], "--p2p-listen", "/ip4/127.0.0.1/tcp/0",
            "--http-listen", "127.0.0.1:0", "--p2p-discovery", "true", "--p2p-bootnodes", unreachable, "--log-level", "error");
        string? line;
        do line = await _process.StandardOutput.ReadLineAsync(CancellationToken.None).AsTask().WaitAsync(Patience);
        while (line?.StartsWith("enr:", StringComparison.Ordinal) == false);
        if (line is null) Assert.Fail("up ended: " + await _process.StandardError.ReadToEndAsync(Ct));
        Assert.True(NodeRecord.TryParse(line, out NodeRecord? record));
        _record = record;
    }

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited) _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync(CancellationToken.None);
        _process.Dispose();
        _temp.Dispose();
    }

    [Fact]
    public async Task Floods_and_forged_records_leak_no_memory_and_honest_nodes_get_responses()
    {
        await PingAsync(1, host: 1);
        ProcessStats before = ProcessStats.Of(_process.Id);
        int forged = 0;
        for (int host = 2; host < 200; host++)
        {
            using Socket untrusted = Open(host);
            using ScriptedPeer peer = new(host, _record);
            await untrusted.SendAsync(peer.Write(Ping), Ct);
            if (await ReceiveAsync(untrusted) is not { } challenge) continue;
            byte[] handshake = peer.Write(Ping, peer.Read(challenge));
            handshake[SignatureOffset] ^= 1;
            await untrusted.SendAsync(handshake, Ct);
            forged++;
        }

        Random random = Seeds.Create(1);
        using Socket socket = Open(host: 200);
        for (int i = 0; i < Rounds.Of(20_000, 200_000); i++)
            await socket.SendAsync(random.NextBytes(random.Next(1, Packet.SizeMax + 100)), Ct);

        await PingAsync(201, host: 201);
        ProcessStats after = ProcessStats.Of(_process.Id);
        TestContext.Current.TestOutputHelper!.WriteLine($"{forged} records were forged; before {before}; after {after}");
        Assert.True(forged > 0);
        Assert.True(after.Memory <= before.Memory + MemoryLeftMax, $"{after.Memory >> 20} MiB, {before.Memory >> 20} MiB before");
    }

    /// <summary>
    /// Fails unless a previously unknown node gets a response. Retries, because the OS drops arbitrary packets during a flood.
    /// </summary>
    private async Task PingAsync(int number, int host)
    {
        long started = Stopwatch.GetTimestamp();
        while (!await TryPingAsync(number, host))
        {
            Assert.True(Stopwatch.GetElapsedTime(started) < Patience, "An honest node got no answer.");
        }
    }

    /// <summary>Uses a new socket, because a late response to an earlier attempt has the keys of another session.</summary>
    private async Task<bool> TryPingAsync(int number, int host)
    {
        using Socket socket = Open(host);
        using ScriptedPeer peer = new(number, _record);
        await socket.SendAsync(peer.Write(Ping), Ct);
        if (await ReceiveAsync(socket) is not { } challenge) return false;
        await socket.SendAsync(peer.Write(Ping, peer.Read(challenge)), Ct);
        while (await ReceiveAsync(socket) is { } packet)
        {
            if (peer.Read(packet) is { Flag: PacketFlag.Message, Type: MessageType.Pong }) return true;
        }

        return false;
    }

    private Socket Open(int host)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        socket.Bind(new IPEndPoint(new IPAddress([127, 0, 0, (byte)host]), 0));
        socket.Connect(_record.GetUdp()!);
        return socket;
    }

    /// <summary>Returns the next packet, or null on timeout.</summary>
    private static async Task<byte[]?> ReceiveAsync(Socket socket)
    {
        byte[] packet = new byte[Packet.SizeMax];
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(Ct);
        timeout.CancelAfter(s_answerTime);
        try
        {
            return packet[..await socket.ReceiveAsync(packet, timeout.Token)];
        }
        catch (OperationCanceledException) when (!Ct.IsCancellationRequested)
        {
            return null;
        }
    }
}
