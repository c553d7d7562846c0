using OpSync.TestKit;

namespace OpSync.Simulation;

[Long]
public sealed class EfficiencyTests
{
    [Fact]
    public void Simulated_sync_benchmarks_meet_their_targets()
    {
        IReadOnlyList<Figure> figures = Figures.All();
        foreach (Figure figure in figures) TestContext.Current.TestOutputHelper!.WriteLine(figure.ToString());
        Assert.All(figures, f => Assert.True(f.IsReached, f.ToString()));
    }
}
