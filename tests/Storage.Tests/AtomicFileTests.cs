using OpSync.Storage.Schema;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests;

public sealed class AtomicFileTests : IDisposable
{
    private readonly TempDirectory _temp = new();

    private string Target => Path.Combine(_temp.Path, "file");

    public void Dispose() => _temp.Dispose();

    [Fact]
    public void New_content_is_visible_only_after_the_commit()
    {
        AtomicFile.Replace(Target, "previous"u8);
        using AtomicFile file = AtomicFile.BeginReplace(Target, bufferSize: 4_096);
        file.Stream.Write("new"u8);
        Assert.Equal("previous", File.ReadAllText(Target));

        file.Commit();

        AssertOnlyFileHas("new");
    }

    [Fact]
    public void Disposing_without_a_commit_keeps_the_previous_content()
    {
        AtomicFile.Replace(Target, "previous"u8);

        using (AtomicFile file = AtomicFile.BeginReplace(Target)) file.Stream.Write("new"u8);

        AssertOnlyFileHas("previous");
    }

    [Fact]
    public void Leftover_of_a_killed_writer_affects_neither_content_nor_permissions()
    {
        File.WriteAllText(Target + ".by-opsync.partial", "a longer leftover");

        using AtomicFile file = AtomicFile.BeginReplace(Target, isPrivate: true);
        file.Stream.Write("new"u8);
        file.Commit();

        AssertOnlyFileHas("new");
        if (OperatingSystem.IsWindows()) return;
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Target));
    }

    [Fact]
    public void Creating_an_existing_file_throws_and_keeps_its_content()
    {
        AtomicFile.CreatePrivate(Target, "first"u8);

        Assert.Throws<IOException>(() => AtomicFile.CreatePrivate(Target, "second"u8));

        AssertOnlyFileHas("first");
    }

    [Fact]
    public void Optional_directory_sync_still_reports_a_missing_directory()
    {
        Skip.UnlessLinux();
        Assert.Throws<IOException>(() => DirectorySync.FlushIfSupported(Target));
    }

    private void AssertOnlyFileHas(string content)
    {
        Assert.Equal([Target], Directory.GetFiles(_temp.Path));
        Assert.Equal(content, File.ReadAllText(Target));
    }
}
