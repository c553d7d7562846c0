using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

public sealed class PostgresProbeTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Probe_behind_a_queue_of_state_calls_succeeds_with_the_first_response()
    {
        PostgresOptions options = await SharedPostgres.NewSchemaAsync();
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(options, null, Token);
        TaskCompletionSource firstResponse = new();
        TaskCompletionSource laterResponses = new();
        Task first = database.RetryAsync(() => firstResponse.Task, Token);
        Task[] later = [.. Enumerable.Range(0, 100).Select(_ => database.RetryAsync(() => laterResponses.Task, Token))];
        Task probe = database.ProbeAsync(Token);
        Assert.False(probe.IsCompleted);

        firstResponse.SetResult();

        await probe.WaitAsync(TestTime.Max, Token);
        laterResponses.SetResult();
        await Task.WhenAll([first, .. later]);
        await SharedPostgres.DropAsync(options);
    }
}
