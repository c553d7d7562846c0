using OpSync.Sync.Storing;

namespace OpSync.Sync.Tests.Storing;

public sealed class DiskForecastTests
{
    private readonly DiskForecast _forecast = new();

    [Fact]
    public void Time_until_a_disk_is_full_uses_the_combined_growth_of_all_chains_on_it()
    {
        Assert.Equal(100, _forecast.Update(1, "/", 1_000, 10, null));
        Assert.Equal(20, _forecast.Update(2, "/", 1_000, 40, null));
        Assert.Equal(20, _forecast.Update(1, "/", 1_000, 10, null));
        Assert.Equal(25, _forecast.Update(3, "/mnt/b", 1_000, 40, null));
    }

    [Fact]
    public void Chain_capped_by_its_retention_policy_leaves_the_remaining_space_to_others()
    {
        Assert.Null(_forecast.Update(1, "/", 1_000, 40, 200));
        Assert.Equal(80, _forecast.Update(2, "/", 1_000, 10, null));   // 5 days together, then 750 bytes alone
        Assert.Equal(20, _forecast.Update(1, "/", 1_000, 40, 5_000));
        Assert.Equal(100, _forecast.Update(1, "/", 1_000, 40, -5));   // it already exceeds its retention limit
        Assert.Null(_forecast.Update(2, "/", 1_000, 10, 1_000));
    }
}
