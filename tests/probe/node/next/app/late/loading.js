export default () => "Loading";
