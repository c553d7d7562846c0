using OpSync.TestKit;
using Xunit;

namespace OpSync.Conventions.Kit;

/// <summary>Port allocation for the processes that tests start.</summary>
public sealed class FreePortTests
{
    [Fact]
    public void Port_that_is_not_bound_yet_is_not_returned_again() =>
        Assert.Distinct(Enumerable.Range(0, 500).Select(static _ => FreePort.Find()));
}
