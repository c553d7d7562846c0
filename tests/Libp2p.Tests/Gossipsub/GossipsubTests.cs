using System.Diagnostics.Metrics;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Swarms;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Libp2p.Tests.Gossipsub;

/// <summary>Gossipsub nodes over loopback.</summary>
public sealed class GossipsubTests
{
    [Fact]
    public async Task Message_reaches_a_peer_of_a_peer_once()
    {
        await using GossipNode a = await GossipNode.StartAsync(), b = await GossipNode.StartAsync();
        await using GossipNode c = await GossipNode.StartAsync();
        await a.ConnectAsync(b);
        await b.ConnectAsync(c);
        await a.MeshAsync(b);
        await b.MeshAsync(c);

        Assert.True(await a.PublishAsync("one"));
        Assert.False(await a.PublishAsync("one"));
        Assert.Equal("one", await b.NextTextAsync());
        (PeerId from, byte[] data) = await c.NextAsync();
        Assert.Equal(b.Id, from);
        Assert.Equal("one"u8, data);
        Assert.False(await c.PublishAsync("one"));   // seen
        await c.PublishAsync("two");
        Assert.Equal("two", await b.NextTextAsync());
        Assert.Equal("two", await a.NextTextAsync());
    }

    [Fact]
    public async Task Gossip_only_connection_is_idle_unless_the_peer_is_in_a_mesh()
    {
        TimeSpan pause = TimeSpan.FromMilliseconds(100);
        await using GossipNode a = await GossipNode.StartAsync(), b = await GossipNode.StartAsync(topic: null);
        await a.DialAsync(b);
        Connection connection = a.Swarm.Find(b.Id, a.Swarm.Connections.Single().Id)!;
        await GossipNode.UntilAsync(() => connection.Session is { OutboundCount: 1, ShortLivedCount: 0 });
        await GossipNode.UntilAsync(() => BeatAndGetIdleTime() > pause);

        b.Gossip.Subscribe(GossipNode.Topic);
        await GossipNode.UntilAsync(() => BeatAndGetIdleTime() < pause);

        TimeSpan BeatAndGetIdleTime()
        {
            a.Beat();
            return connection.IdleTime;
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(4_080)]
    [InlineData(70_000)]
    [InlineData(10 * 1024 * 1024 - 100)]
    public async Task Message_of_any_size_passes_through(int size)
    {
        await using GossipNode a = await GossipNode.StartAsync(), b = await GossipNode.StartAsync();
        await using GossipNode c = await GossipNode.StartAsync();
        await a.ConnectAsync(b);
        await b.ConnectAsync(c);
        await a.MeshAsync(b);
        await b.MeshAsync(c);
        byte[] data = Seeds.Create(1).NextBytes(size);
        await a.PublishAsync(data);
        byte[] received = (await c.NextAsync()).Data;
        Assert.True(data.AsSpan().SequenceEqual(received));
    }

    [Fact]
    public async Task Late_subscriber_receives_new_messages_until_it_unsubscribes()
    {
        await using GossipNode a = await GossipNode.StartAsync(), b = await GossipNode.StartAsync(topic: null);
        await a.DialAsync(b);
        await a.PublishAsync("before");
        await GossipNode.UntilAsync(() => a.Swarm.IsConnected(b.Id) && b.Swarm.IsConnected(a.Id));
        b.Gossip.Subscribe(GossipNode.Topic);
        await GossipNode.UntilAsync(() => a.Knows(b) && b.Knows(a));
        await a.MeshAsync(b);
        await a.PublishAsync("after");
        Assert.Equal("after", await b.NextTextAsync());

        b.Gossip.Unsubscribe(GossipNode.Topic);
        await GossipNode.UntilAsync(() => !a.Knows(b) && !a.Meshes(b));
        Assert.Empty(b.Gossip.StatusOf(GossipNode.Topic).Mesh);
    }

    [Fact]
    public async Task Reconnected_peer_rejoins_the_mesh()
    {
        await using GossipNode a = await GossipNode.StartAsync(), b = await GossipNode.StartAsync();
        for (int i = 0; i < 3; i++)
        {
            await a.ConnectAsync(b);
            await a.MeshAsync(b);
            await a.PublishAsync($"message {i}");
            Assert.Equal($"message {i}", await b.NextTextAsync());
            a.Swarm.Disconnect(b.Id, "test");
            await GossipNode.UntilAsync(() => !a.Knows(b) && !b.Knows(a));
            await GossipNode.UntilAsync(() => !a.Swarm.IsConnected(b.Id) && !b.Swarm.IsConnected(a.Id));
        }
    }

    [Fact]
    public async Task Message_that_is_not_accepted_is_not_forwarded()
    {
        await using GossipNode a = await GossipNode.StartAsync(), b = await GossipNode.StartAsync();
        await using GossipNode c = await GossipNode.StartAsync();
        await a.ConnectAsync(b);
        await b.ConnectAsync(c);
        await a.MeshAsync(b);
        await b.MeshAsync(c);
        int validated = 0;
        b.Validator = (message, _) => (Interlocked.Increment(ref validated), message.Data.Span[0]) switch
        {
            (_, (byte)'i') => ValueTask.FromResult(GossipVerdict.Ignore),
            (_, (byte)'r') => ValueTask.FromResult(GossipVerdict.Reject),
            (_, (byte)'t') => throw new InvalidOperationException("a fault of ours"),
            _ => ValueTask.FromResult(GossipVerdict.Accept),
        };
        foreach (string text in (string[])["ignored", "rejected", "thrown"]) await a.PublishAsync(text);
        await GossipNode.UntilAsync(() => Volatile.Read(ref validated) == 3);
        await a.PublishAsync("good");
        Assert.Equal("good", await c.NextTextAsync());
        Assert.Empty(b.Faults);
    }

    /// <summary>
    /// Prints the measurement. Run it alone with <c>--logger "console;verbosity=detailed"</c> to see the output.
    /// </summary>
    [Fact]
    public async Task Forward_duration_metric_is_recorded_for_relayed_messages()
    {
        List<double> seconds = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument.Name == GossipMetrics.ForwardDuration) self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((_, value, _, _) =>
        {
            lock (seconds) seconds.Add(value);
        });
        listener.Start();

        await using GossipNode a = await GossipNode.StartAsync(isRealTime: true);
        await using GossipNode b = await GossipNode.StartAsync(isRealTime: true);
        await using GossipNode c = await GossipNode.StartAsync(isRealTime: true);
        await a.ConnectAsync(b);
        await b.ConnectAsync(c);
        await a.MeshAsync(b);
        await b.MeshAsync(c);
        byte[] data = Seeds.Create(1).NextBytes(100_000);
        for (int i = 0; i < 200; i++)
        {
            data[0] = (byte)i;
            await a.PublishAsync(data);
            await c.NextAsync();
        }
        lock (seconds)
        {
            Assert.True(seconds.Count >= 200);
            double[] micros = [.. seconds.Select(static s => s * 1e6).Order()];
            (double median, double most) = (micros[micros.Length / 2], micros[micros.Length * 95 / 100]);
            TestContext.Current.TestOutputHelper?.WriteLine(
                $"received to queued, 100 kB: median {median:0} us, 95 % below {most:0} us");
        }
    }
}
