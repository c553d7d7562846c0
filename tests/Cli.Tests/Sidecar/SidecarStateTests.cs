using System.Net;
using OpSync.Cli.Sidecar;
using OpSync.Modules.Fleet.Driving;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Sidecar;

/// <summary>What a sidecar stores of the gateways' responses, and restores after a restart.</summary>
public sealed class SidecarStateTests : IDisposable
{
    private const string Drained = """{"status":"drained","drained":true}""";

    private readonly TempDirectory _temp = new();
    private readonly SidecarLog _log = new(TimeProvider.System);

    public void Dispose() => _temp.Dispose();

    [Theory]
    [InlineData(Drained, null, true)]
    [InlineData(Drained, """{"status":"serving","drained":null}""", true)]
    [InlineData(Drained, """{"status":"unknown","drained":false}""", false)]
    [InlineData("""{"status":"restarting","drained":true}""", null, true)]
    [InlineData("""{"status":"restarting","drained":false}""", null, false)]
    [InlineData("""{"status":"drained"}""", null, true)]   // from here on, a gateway of 0.8.0
    [InlineData("""{"status":"drained"}""", """{"status":"restarting"}""", true)]
    [InlineData("""{"status":"drained"}""", """{"status":"serving","staleFor":5}""", true)]
    [InlineData("""{"status":"drained"}""", """{"status":"serving"}""", false)]
    public async Task Drain_survives_restarts_until_a_gateway_reports_its_end(string first, string? second, bool isDrained)
    {
        await StartAndPollAsync(first);
        await StartAndPollAsync(second);

        Assert.Equal(isDrained, Open().Load().IsDrained);
    }

    [Fact]
    public void Each_node_and_client_has_its_own_state()
    {
        SidecarState state = new(IsDrained: false, IsExcluded: true, DevnetBlocks.Ids[2]);

        Open().Save(state);

        Assert.Equal([state, default, default], [Open().Load(), Open(node: "b").Load(), Open(port: 8546).Load()]);
    }

    [Fact]
    public async Task Damaged_file_counts_as_a_drain_and_is_kept_until_a_gateway_responds()
    {
        Open().Save(default);
        string file = Directory.GetFiles(_temp["state"]).Single();
        await File.WriteAllTextAsync(file, "{", TestContext.Current.CancellationToken);

        await StartAndPollAsync(null);
        Assert.Equal("{", await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken));
        Assert.True(Open().Load().IsDrained);

        await StartAndPollAsync("""{"status":"serving","drained":false}""");
        Assert.False(Open().Load().IsDrained);
    }

    [Fact]
    public void Failed_write_is_retried()
    {
        File.WriteAllText(_temp["state"], "");
        SidecarStateFile file = Open();
        file.Save(new SidecarState(IsDrained: true));

        File.Delete(_temp["state"]);
        file.Save(new SidecarState(IsDrained: true));

        Assert.True(Open().Load().IsDrained);
    }

    private SidecarStateFile Open(string node = "a", int port = 8545) => new(SettingsOf(node, port), _log);

    private SidecarSettings SettingsOf(string node, int port) => new()
    {
        Rpc = new Uri($"http://client.invalid:{port}"),
        Gateways = [new Uri("http://gateway.invalid")],
        Nodes = [node],
        Listen = new IPEndPoint(IPAddress.Loopback, 0),
        StateDir = _temp["state"],
    };

    /// <param name="health">The gateway's response; null if it is down.</param>
    private async Task StartAndPollAsync(string? health)
    {
        using StubGateway gateway = new(health);
        using HttpClient http = new(gateway);
        SidecarSettings settings = SettingsOf("a", 8545);
        SidecarGateways gateways = new(settings, null!, http, _log, TimeProvider.System);
        http.Timeout = TestTime.Max;   // the constructor sets a timeout that a busy machine can exceed

        await new SidecarProbes(settings, null!, gateways, Open(), _log, TimeProvider.System)
            .PollGatewaysAsync(TestContext.Current.CancellationToken);
    }

    private sealed class StubGateway(string? health) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) => Task.FromResult(health is null
            ? new HttpResponseMessage(HttpStatusCode.BadGateway)
            : new HttpResponseMessage(HttpStatusCode.OK) { Content = new StringContent(health) });
    }
}
