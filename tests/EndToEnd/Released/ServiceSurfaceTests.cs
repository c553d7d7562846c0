using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Released;

/// <summary>What the service of a released version offered, that of this build offers.</summary>
public sealed class ServiceSurfaceTests(FilledService service) : IClassFixture<FilledService>
{

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Routes_are_there() =>
        await Surface.AssertOffersAsync("routes.txt", await ServiceSurface.RoutesAsync(service.Http));

    [Fact]
    public async Task Fields_of_REST_are_there() =>
        await Surface.AssertOffersAsync("rest-json.txt", await ServiceSurface.JsonFieldsAsync(service.Http));

    [Fact]
    public async Task Methods_of_JSON_RPC_and_fields_of_their_answers_are_there() =>
        await Surface.AssertOffersAsync("rpc.txt", await ServiceSurface.RpcAsync(service.Http));

    [Fact]
    public async Task Protocols_are_spoken() =>
        await Surface.AssertOffersAsync("protocols.txt", await ServiceSurface.ProtocolsAsync(service.Http));

    [Fact]
    public async Task Live_events_come() =>
        await Surface.AssertOffersAsync(
            "events.txt", await ServiceSurface.EventsAsync(service.Http, ["reset", "chain", "range", "peer"], TestTime.Max));
}
