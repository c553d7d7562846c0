using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Released;

/// <summary>A service that has synced the recorded chain from a peer, for the API surface tests.</summary>
public sealed class FilledService : Fixture
{
    private readonly TempDirectory _temp = new();
    private Server? _peer;
    private Service? _service;

    /// <summary>An HTTP client for the service.</summary>
    internal HttpClient Http => _service!.Http;

    protected override async ValueTask StartAsync()
    {
        await ReleasedFiles.First.ExtractAsync("sync.tar.gz", _temp["peer"], TestContext.Current.CancellationToken);
        _peer = await Server.StartAsync([.. ReleasedFiles.First.Names, "--data-dir", _temp["peer"]]);

        // Without a listener, the service supports no protocols. --set overrides the 'none' that test services get by default.
        _service = await Service.StartAsync(
            [
                .. ReleasedFiles.First.Names, "--data-dir", _temp["data"], "--peer", _peer.Address,
                "--p2p-peer-rate", "1000", "--set", "p2p.listen=/ip4/127.0.0.1/tcp/0"
            ]);
        string[] anchor = ReleasedFiles.First.Anchor.Split(':');
        string range = await _service.PostRangeAsync(
            1, ulong.Parse(anchor[0], System.Globalization.CultureInfo.InvariantCulture), anchor[1]);
        JsonNode done = await _service.UntilAsync(range, r => (string?)r["state"] != "running");
        Assert.Equal("complete", (string?)done["state"]);
    }

    protected override async ValueTask StopAsync()
    {
        if (_service is not null) await _service.DisposeAsync();
        if (_peer is not null) await _peer.DisposeAsync();
        _temp.Dispose();
    }
}
