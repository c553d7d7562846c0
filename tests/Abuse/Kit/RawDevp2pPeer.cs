using System.Net;
using System.Net.Sockets;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Records;
using OpSync.Devp2p.Rlpx;
using OpSync.PeerKit.Rlpx;
using Xunit;

namespace OpSync.Abuse.Kit;

/// <summary>
/// A scripted execution client with its own key and address. It completes as much of the connection setup as a test needs and
/// then sends arbitrary data.
/// </summary>
internal sealed class RawDevp2pPeer : IDisposable
{
    private const int FirstId = 0x10;

    private static readonly Capability Eth = new(EthProtocol.Name, EthProtocol.Version);

    private RawDevp2pPeer(ScriptedPeer script) => Script = script;

    public ScriptedPeer Script { get; }

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    /// <summary>Connects and runs the handshake. Returns null if the target rejects the connection.</summary>
    public static async Task<RawDevp2pPeer?> ConnectAsync(Target target, IPAddress source)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            NoDelay = true,
            LingerState = new LingerOption(true, 0),
        };
        try
        {
            socket.Bind(new IPEndPoint(source, 0));
            await socket.ConnectAsync(target.EndPoint, Ct);
            NetworkStream transport = new(socket, ownsSocket: true);
            return new RawDevp2pPeer(await ScriptedPeer.DialAsync(transport, target.Enode.PublicKey));
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            socket.Dispose();
            return null;
        }
    }

    /// <summary>Connects and becomes a peer, as a client that has only genesis. Returns null if the target rejects it.</summary>
    public static async Task<RawDevp2pPeer?> JoinAsync(Target target, IPAddress source)
    {
        if (await ConnectAsync(target, source) is not { } untrusted) return null;
        try
        {
            if (await untrusted.Script.TryGreetAsync(Eth) is not null)
            {
                byte[] rollup = await File.ReadAllBytesAsync(target.Rollup, Ct);
                Assert.True(RollupConfig.TryRead(rollup, out ChainSpec? chain, out string? error), error);
                Assert.True(ForkList.TryCreate(chain, out ForkList? forks));
                EthStatus status = new EthChain(chain.ChainId, forks).StatusOf(
                    new ServedBlockRange(chain.Genesis.Number, chain.Genesis.Number, chain.Genesis.Hash, chain.GenesisTime));
                await untrusted.SendAsync(EthMessageId.Status, status.ToRlp());
                if ((await untrusted.Script.ReadAsync()).Id == FirstId) return untrusted;
            }
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            // The target closed the connection.
        }

        untrusted.Dispose();
        return null;
    }

    /// <summary>Requests a block header. Returns false if the target closed the connection.</summary>
    public async Task<bool> TryGetHeaderAsync(ulong number) => await GetHashesAsync(number, 1) is [_];

    /// <summary>
    /// Requests headers in ascending order and returns their hashes; empty if the target closed the connection.
    /// </summary>
    public async Task<Hash32[]> GetHashesAsync(ulong first, int count)
    {
        HeadersQuery query = new(first, null, count);
        await SendAsync(EthMessageId.GetBlockHeaders, query.Write(1));
        return [.. (await ReadItemsAsync(EthMessageId.BlockHeaders)).Select(static header => Keccak256.Hash(header))];
    }

    /// <summary>Requests bodies without waiting for the response.</summary>
    public Task AskForBodiesAsync(Hash32[] hashes) => SendAsync(
        EthMessageId.GetBlockBodies, HashesQuery.Write(1, hashes));

    /// <summary>Returns the headers or bodies of the next response; empty if the target closed the connection.</summary>
    public async Task<List<byte[]>> ReadItemsAsync(EthMessageId answer)
    {
        (int Id, byte[] Payload) message;
        do message = await Script.ReadAsync();
        while (message.Id > 1 && message.Id != FirstId + (int)answer);
        List<byte[]> items = [];
        if (message.Id <= 1) return items;
        RlpReader reader = new(message.Payload);
        Assert.True(reader.TryReadList(out RlpReader outer) && outer.TryReadUInt64(out _) && outer.TryReadList(out reader));
        while (!reader.IsEnd)
        {
            ReadOnlySpan<byte> before = reader.Rest;
            Assert.True(reader.TryReadList(out _));
            items.Add(before[..^reader.Rest.Length].ToArray());
        }

        return items;
    }

    public Task SendAsync(EthMessageId id, byte[] message) => Script.SendAsync(FirstId + (int)id, message);

    public void Dispose() => Script.Dispose();
}
