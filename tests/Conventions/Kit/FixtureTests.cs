using Microsoft.CodeAnalysis.CSharp.Syntax;
using OpSync.Conventions.Sources;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Conventions.Kit;

public sealed class FixtureTests
{
    [Fact]
    public async Task Fixture_whose_start_hangs_fails_with_its_name()
    {
        HungFixture fixture = new();

        TimeoutException error = await fixture.TimeOutAsync(fixture.InitializeAsync());

        Assert.Contains($"{nameof(HungFixture)} did not start", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Fixture_whose_disposal_hangs_fails_with_its_name()
    {
        HungFixture fixture = new();

        TimeoutException error = await fixture.TimeOutAsync(fixture.DisposeAsync());

        Assert.Contains($"{nameof(HungFixture)} did not stop", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_shared_fixture_has_a_timeout()
    {
        SourceFile[] files =
            [.. SourceTree.CSharp("tests").Where(static f => f.Text.Contains(nameof(Fixture), StringComparison.Ordinal))];
        string[] shared = [.. files.SelectMany(SharedTypes).Select(static type => $"{type}".Split('.')[^1])];
        IEnumerable<string> withTimeout = files.SelectMany(static f => f.Nodes<ClassDeclarationSyntax>())
            .Where(static c => $"{c.BaseList?.Types[0]}" == nameof(Fixture))
            .Select(static c => c.Identifier.Text);

        Assert.NotEmpty(shared);
        Faults.None(shared.Except(withTimeout).Select(static name => $"{name} must derive from {typeof(Fixture)}."));
    }

    private static IEnumerable<TypeSyntax> SharedTypes(SourceFile file)
    {
        IEnumerable<TypeSyntax> ofClasses = file.Nodes<GenericNameSyntax>()
            .Where(static name => name.Identifier.Text is "IClassFixture" or "ICollectionFixture")
            .Select(static name => name.TypeArgumentList.Arguments[0]);
        IEnumerable<TypeSyntax> ofAssembly = file.Nodes<AttributeSyntax>()
            .Where(static attribute => $"{attribute.Name}" == "AssemblyFixture")
            .Select(static attribute => ((TypeOfExpressionSyntax)attribute.ArgumentList!.Arguments[0].Expression).Type);
        return ofClasses.Concat(ofAssembly);
    }

    private sealed class HungFixture : Fixture
    {
        private readonly FakeTime _time = new();

        protected override TimeProvider Time => _time;

        public Task<TimeoutException> TimeOutAsync(ValueTask step)
        {
            _time.Advance(TestTime.Hang);
            return Assert.ThrowsAsync<TimeoutException>(step.AsTask);
        }

        protected override ValueTask StartAsync() => new(new TaskCompletionSource().Task);

        protected override ValueTask StopAsync() => new(new TaskCompletionSource().Task);
    }
}
