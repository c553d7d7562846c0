using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Modules.State.Receipts;
using OpSync.SiloKit;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;
using Client = OpSync.TestKit.RpcEndpoint;

namespace OpSync.Gateway.Rpc.Tests.Kit;

/// <summary>Hosts a chain that has logs and can reorg. A stub client serves the receipts of both branches.</summary>
/// <param name="left">The initial branch.</param>
/// <param name="taken">The branch that replaces it.</param>
/// <param name="splitAt">The lowest height at which they differ.</param>
internal sealed class LogHost(LoggedChain left, LoggedChain taken, ulong splitAt) : IAsyncDisposable
{
    private const ulong Chain = Samples.ChainId;

    private readonly FakeHeads _heads = new(Chain);
    private int _reorgCount;

    public Client Client { get; } = new(
        Chain, number => number.Length < 66 ? left.BlockJsonAt(Convert.ToUInt64(number, 16), isFull: true) : null)
    {
        Receipts = hash => left.FindReceipts(hash) ?? taken.FindReceipts(hash),
    };

    public FakeHeads Heads => _heads;

    /// <summary>The clock by which a denial of receipts lasts.</summary>
    public ShiftedTime DownloadTime { get; } = new();

    /// <summary>Available after <see cref="StartAsync"/>.</summary>
    public RpcHost Rpc { get; private set; } = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>
    /// Starts the host with blocks up to a height. The gateway calls grains through <paramref name="over"/>, if specified.
    /// </summary>
    public async Task StartAsync(ulong last, RpcLimits? limits = null, Func<IGrainFactory, IGrainFactory>? over = null)
    {
        BlockEndpoint endpoint = new(Client.Url, PeerPreference.Usual, []);
        Rpc = await RpcHost.StartAsync(
            new GatewaySettings { Chains = [RpcHost.Chain(left.Spec)], RpcLimits = limits ?? new RpcLimits() },
            over: grains => over is null ? _heads.Over(grains) : over(_heads.Over(grains)), endpoint: endpoint,
            configure: services =>
                services.AddSingleton(s => ActivatorUtilities.CreateInstance<ReceiptDownloader>(s, (TimeProvider)DownloadTime)));
        await GrowAsync(1, last);
        await Rpc.Grains.GetPeer(endpoint.Key.Value).Configure(new PeerSetup(Chain, [endpoint.Address], Configured: true));
        await TestTime.UntilAsync(
            async () => await Rpc.Grains.GetChain(Chain).GetReport(), static r => r.UsablePeerIds.Length > 0,
            static _ => "The client cannot be asked.");
    }

    public async Task GrowAsync(ulong first, ulong last)
    {
        await left.StoreAsync(Rpc.Directory.Blocks, Token, (int)(first - 1)..(int)last);
        _heads.Update(r => r with { State = FollowState.Live, From = 1, Stored = left.Blocks[(int)last - 1].Facts.Id });
    }

    /// <summary>Deletes the blocks below a height, as the retention policy does.</summary>
    public async Task PruneAsync(ulong below)
    {
        await Rpc.Directory.Blocks.PruneBelowAsync(below, Token);
        _heads.Update(r => r with { From = below });
    }

    /// <summary>Reorgs the chain to the second branch.</summary>
    public async Task ReplaceAsync(ulong last)
    {
        await taken.StoreAsync(Rpc.Directory.Blocks, Token, (int)(splitAt - 1)..(int)last, TrustRank.Caller);
        BlockId[] blocks = [.. taken.Blocks[(int)(splitAt - 1)..(int)last].Select(static b => b.Facts.Id)];
        Assert.True(await Rpc.Directory.Blocks.SetCanonicalAsync(blocks, TrustRank.Configured, Token));
        _heads.Update(r => r with
        {
            Stored = blocks[^1],
            Reorganisations =
                [new Reorg(++_reorgCount, splitAt, r.Stored!.Value, blocks[^1], DateTimeOffset.UnixEpoch)],
        });
    }

    /// <summary>Creates a log filter.</summary>
    public async Task<string> NewFilterAsync(string query) =>
        (string)(await Rpc.ResultAsync(Chain, "eth_newFilter", $"[{query}]"))!;

    /// <summary>Returns a filter's pending changes.</summary>
    public async Task<List<JsonNode>> ChangesAsync(string filter) =>
        [.. (await Rpc.ResultAsync(Chain, "eth_getFilterChanges", $"[\"{filter}\"]"))!.AsArray().Select(static l => l!)];

    /// <summary>Polls a filter until the given number of logs has arrived.</summary>
    public async Task<List<JsonNode>> ReadAsync(string filter, int count)
    {
        List<JsonNode> logs = [];
        await TestTime.UntilAsync(
            async () =>
            {
                logs.AddRange(await ChangesAsync(filter));
                return logs.Count;
            },
            read => read >= count, read => $"{read} logs came, not {count}.");
        Assert.Equal(count, logs.Count);
        return logs;
    }

    /// <summary>Subscribes to logs on a new connection.</summary>
    public async Task<(SocketClient Client, string Id)> SubscribeAsync(string query)
    {
        SocketClient client = await SocketClient.OpenAsync(new Uri(Rpc.Url, $"/rpc/{Chain}"));
        JsonNode answer = await client.CallAsync(
            $"{{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"eth_subscribe\",\"params\":[\"logs\",{query}]}}");
        return (client, (string)answer["result"]!);
    }

    /// <summary>The next logs of a subscription.</summary>
    public static async Task<List<JsonNode>> ReceiveLogsAsync(SocketClient client, string id, int count)
    {
        List<JsonNode> logs = [];
        while (logs.Count < count)
        {
            JsonNode notification = (await client.ReadAsync())["params"]!;
            Assert.Equal(id, (string)notification["subscription"]!);
            logs.Add(notification["result"]!);
        }

        return logs;
    }

    public async ValueTask DisposeAsync()
    {
        if (Rpc is not null) await Rpc.DisposeAsync();
        await Client.DisposeAsync();
    }
}
