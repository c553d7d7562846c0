using System.Text;
using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Modules.Heads.Polling;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;
using OpSync.SimulationKit;
using OpSync.Sync.Chains;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>Announcements of a WebSocket endpoint as the trigger for polling a trusted source.</summary>
public sealed class NewHeadsSubscriptionTests
{
    private static readonly TimeSpan BlockTime = TimeSpan.FromSeconds(2);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Announcement_triggers_a_poll_while_the_clock_is_stopped_and_only_the_source_sets_the_head()
    {
        ChainSpec spec = Networks.OpMainnet;
        ulong head = spec.Genesis.Number + 5;
        await using RpcEndpoint node = new(
            spec.ChainId, _ => Encoding.UTF8.GetBytes($$"""{"number":"0x{{head:x}}","hash":"{{spec.Genesis.Hash}}"}"""));
        Channel<SourceUpdate> updates = Channel.CreateBounded<SourceUpdate>(8);
        IHeadGrain heads = StubProxy.Of<IHeadGrain>((_, args) => updates.Writer.WriteAsync((SourceUpdate)args![0]!).AsTask());
        ServedChain chain = new(spec, null!)
        {
            Options = new ChainOptions
            {
                Endpoints = [new BlockEndpoint(node.SocketUrl, PeerPreference.Last, [])],
                Following = new FollowOptions { Sources = [new SourceEndpoint(node.Url, SourceKind.Execution, [])] },
            },
        };
        FakeTime time = new();
        using JsonRpcClient client = new(time);
        using HeadSourcePoller poller = new(
            client, new ChainRegistry([chain]), null!, StubProxy.Of<IGrainFactory>((_, _) => heads),
            new HeadSourcePollerOptions(), time, NullLogger<HeadSourcePoller>.Instance);

        poller.KeepPolling(spec.ChainId);
        Assert.Equal(head, await NextHeadAsync());
        head++;
        await node.AnnounceAsync(head + 1_000);
        Assert.Equal(head, await NextHeadAsync());
        await poller.StopAsync(Token).WaitAsync(TestTime.Max, Token);

        async Task<ulong?> NextHeadAsync() =>
            (await updates.Reader.ReadAsync(Token).AsTask().WaitAsync(TestTime.Max, Token)).Unsafe?.Id.Number;
    }

    [Fact]
    public async Task Rejected_subscription_returns_the_error()
    {
        await using RpcEndpoint node = new(10, static _ => null);
        node.Method = static _ => "\"error\":{\"code\":-32601,\"message\":\"notifications not supported\"}";
        using JsonRpcClient client = new(new FakeTime());
        CallProblem? problem = await client.SubscribeAsync(
            new SourceEndpoint(node.SocketUrl, null, []), "newHeads", static _ => true, Token).WaitAsync(TestTime.Max, Token);
        Assert.Equal("notifications not supported", problem?.RemoteMessage);
    }

    [Fact]
    public void Announcements_add_one_poll_per_head_and_none_after_a_rate_limit_error()
    {
        SourcePollSchedule schedule = new(2 * BlockTime);
        schedule.OnHead(7, BlockTime);
        Assert.False(schedule.OnAnnounced(7));
        Assert.True(schedule.OnAnnounced(8));
        schedule.OnHead(7, BlockTime);
        Assert.False(schedule.OnAnnounced(9));
        schedule.OnHead(8, BlockTime);
        Assert.True(schedule.OnAnnounced(9));
        schedule.OnHead(9, BlockTime);
        schedule.OnRateLimited(TimeSpan.Zero);
        Assert.False(schedule.OnAnnounced(10));
    }
}
