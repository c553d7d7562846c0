using System.Net;
using System.Runtime.Versioning;
using OpSync.Hosting.AdminTokens;
using OpSync.Hosting.Stores;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.AdminTokens;

[UnsupportedOSPlatform("windows")]
public sealed class AdminTokenStoreTests : IDisposable
{
    private const string Secret = "opsync_0123456789abcdef";
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private static readonly IPEndPoint s_address = new(IPAddress.Loopback, 8645);
    private static readonly Uri s_url = new("http://127.0.0.1:8645");
    private static readonly FileStatus s_otherUser = new(Owner: 65_534, Group: 65_534, 0, 0, 0);

    private readonly TempDirectory _temp = new();
    private readonly AdminTokenStore _store;

    public AdminTokenStoreTests() => _store = new AdminTokenStore(_temp["user"], _temp["unit"]);

    public void Dispose() => _temp.Dispose();

    [Fact]
    public void File_and_directory_are_private_even_if_they_were_shared()
    {
        Skip.UnlessLinux();
        Directory.CreateDirectory(_temp["user"]).UnixFileMode |= UnixFileMode.OtherWrite;
        File.WriteAllText(_temp["user/127.0.0.1-8645.token"], "planted");

        using IDisposable held = _store.Create(s_address, Secret).Lock;

        Assert.Equal(Private | UnixFileMode.UserExecute, File.GetUnixFileMode(_temp["user"]));
        Assert.Equal(Private, File.GetUnixFileMode(Assert.Single(Directory.GetFiles(_temp["user"]))));
        Assert.Equal(Secret, _store.Find(s_url)?.Token);
    }

    [Theory]
    [InlineData("http://127.0.0.1:8645/", true)]
    [InlineData("http://LOCALHOST:8645", true)]
    [InlineData("http://127.0.0.1:8646", false)]
    [InlineData("http://127.0.0.2:8645", false)]
    [InlineData("http://[::1]:8645", false)]
    [InlineData("https://127.0.0.1:8645", false)]
    [InlineData("http://localhost.example:8645", false)]
    public void Token_is_found_only_for_its_address(string url, bool isFound)
    {
        using IDisposable held = _store.Create(s_address, Secret).Lock;
        Assert.Equal(isFound ? s_address : null, _store.Find(new Uri(url))?.Address);
    }

    [Fact]
    public void File_of_a_crashed_service_is_ignored()
    {
        (string path, IDisposable held) = _store.Create(s_address, Secret);
        held.Dispose();

        Assert.True(File.Exists(path));
        Assert.Null(_store.Find(s_url));
    }

    [Theory]
    [InlineData("user", UnixFileMode.GroupWrite)]
    [InlineData("user/127.0.0.1-8645.token", UnixFileMode.OtherWrite)]
    [InlineData("user/127.0.0.1-8645.token", UnixFileMode.GroupRead)]
    public void File_that_others_can_access_is_ignored(string name, UnixFileMode added)
    {
        Skip.UnlessLinux();
        using IDisposable held = _store.Create(s_address, Secret).Lock;
        File.SetUnixFileMode(_temp[name], File.GetUnixFileMode(_temp[name]) | added);
        Assert.Null(_store.Find(s_url));
    }

    [Fact]
    public void Link_to_the_token_of_another_address_is_ignored()
    {
        Skip.UnlessLinux();
        (string path, IDisposable held) = _store.Create(new IPEndPoint(IPAddress.Loopback, 1), Secret);
        using (held)
        {
            File.CreateSymbolicLink(_temp["user/127.0.0.1-8645.token"], path);
            Assert.Null(_store.Find(s_url));
        }
    }

    [Theory]
    [InlineData("user")]
    [InlineData("user/127.0.0.1-8645.token")]
    public void File_that_another_user_owns_or_can_replace_is_ignored(string name)
    {
        SkipUnlessRoot();
        using IDisposable held = _store.Create(s_address, Secret).Lock;
        s_otherUser.CopyOwnerTo(_temp[name]);
        Assert.Null(_store.Find(s_url));
    }

    [Fact]
    public void Token_is_not_written_to_a_directory_of_another_user()
    {
        SkipUnlessRoot();
        foreach (string name in (string[])["user", "unit"])
            s_otherUser.CopyOwnerTo(Directory.CreateDirectory(_temp[name]).FullName);

        Assert.Throws<IOException>(() => _store.Create(s_address, Secret));
    }

    [Fact]
    public void Root_finds_the_token_of_the_systemd_service()
    {
        SkipUnlessRoot();
        Directory.CreateDirectory(_temp["unit"]);
        (string path, IDisposable held) = new AdminTokenStore(userDirectory: null, _temp["unit"]).Create(s_address, Secret);
        using (held)
        {
            s_otherUser.CopyOwnerTo(_temp["unit"]);
            s_otherUser.CopyOwnerTo(path);
            Assert.Equal(Secret, _store.Find(s_url)?.Token);
        }
    }

    [Fact]
    public void Shipped_unit_creates_the_private_directory() => Assert.Contains(
        "\nRuntimeDirectory=opsync\nRuntimeDirectoryMode=0700\n",
        File.ReadAllText(RepositoryRoot.Combine("deploy/service/opsync.service")), StringComparison.Ordinal);

    private static void SkipUnlessRoot() => Skip.Unless(FileStatus.CurrentUser == 0, "Only root can give a file away.");
}
