using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Released;

/// <summary>This build's service offers everything that the released version did.</summary>
public sealed class ServiceSurfaceTests(FilledService service) : IClassFixture<FilledService>
{

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Released_routes_still_exist() =>
        await Surface.AssertOffersAsync("routes.txt", await ServiceSurface.RoutesAsync(service.Http));

    [Fact]
    public async Task Released_REST_fields_still_exist() =>
        await Surface.AssertOffersAsync("rest-json.txt", await ServiceSurface.JsonFieldsAsync(service.Http));

    [Fact]
    public async Task Released_JSON_RPC_methods_and_result_fields_still_exist() =>
        await Surface.AssertOffersAsync("rpc.txt", await ServiceSurface.RpcAsync(service.Http));

    [Fact]
    public async Task Released_protocols_are_still_supported() =>
        await Surface.AssertOffersAsync("protocols.txt", await ServiceSurface.ProtocolsAsync(service.Http));

    [Fact]
    public async Task Released_live_events_are_still_sent() =>
        await Surface.AssertOffersAsync(
            "events.txt", await ServiceSurface.EventsAsync(service.Http, ["reset", "chain", "range", "peer"], TestTime.Max));
}
